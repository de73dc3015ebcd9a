/** Redis clients that send commands to one key without a pause and without retries, on a virtual or a real cluster. */
import { type Reply, show } from '../clients/resp-reply.ts';

/** Resolves with undefined if the connection ends first. */
export type Ask = (...words: string[]) => Promise<Reply | undefined>;

/** Each client cycles through the commands of a mix, starting at its own offset. */
export const MIXES = {
  INCR: [['INCR']],
  'SET, rarely DEL': [['DEL'], ...Array.from({ length: 40 }, () => ['SET', '1'])],
  'SET and INCR': [['SET', '1'], ['INCR']],
  'SET, DEL and GET': [['SET', '1'], ['DEL'], ['GET']],
  'SET NX and DEL': [['SET', '1', 'NX'], ['DEL']],
} satisfies Record<string, string[][]>;
export type Mix = keyof typeof MIXES;
export const MIX_NAMES = Object.keys(MIXES) as Mix[];

export interface Contention {
  readonly acknowledged: number;
  readonly errors: readonly string[];
  /** The longest time that any client waited for a reply. */
  readonly slowestMs: number;
  /** The longest time in which no client got an acknowledgement. */
  readonly gapMs: number;
}

export interface ContentionOptions {
  readonly clients: readonly Ask[];
  readonly key: string;
  readonly mix: Mix;
  nowMs(): number;
  isOver(): boolean;
}

export async function contend({ clients, key, mix, nowMs, isOver }: ContentionOptions): Promise<Contention> {
  const commands = MIXES[mix];
  const result = { acknowledged: 0, errors: [] as string[], slowestMs: 0, gapMs: 0 };
  let acknowledgedAtMs = nowMs();
  const runClient = async (ask: Ask, offset: number) => {
    for (let i = offset; !isOver(); i++) {
      const [name, ...rest] = commands[i % commands.length]!;
      const startMs = nowMs();
      const reply = await ask(name!, key, ...rest);
      if (reply === undefined) throw new Error(`the connection ended during ${name} ${key}`);
      result.slowestMs = Math.max(result.slowestMs, nowMs() - startMs);
      if (reply.kind === 'error') result.errors.push(`${name}: ${show(reply)}`);
      else {
        result.acknowledged++;
        result.gapMs = Math.max(result.gapMs, nowMs() - acknowledgedAtMs);
        acknowledgedAtMs = nowMs();
      }
    }
  };
  await Promise.all(clients.map(runClient));
  return { ...result, gapMs: Math.max(result.gapMs, nowMs() - acknowledgedAtMs) };
}
