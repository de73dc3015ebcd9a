/** Pairs of Redis commands that start at the same moment on two nodes, and mostly conflict. */
import { pause } from '../../../src/ports/pause.ts';
import type { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

type Commands = readonly (readonly string[])[];
/** What one side sends in one round. Its keys start with `key`. */
type Pair = (key: string, round: number, side: number) => Commands;

const INTERVAL_MS = 100;
const FIELDS = Array.from({ length: 300 }, (_, i) => [`field${i}`, 'v'.repeat(100)]).flat();
const INCREMENT_BOTH = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])";
/** Several hot keys, so that each node is the first replica of some. */
const hot = (key: string, round: number): string => `${key}${round % 4}`;
const multi = (key: string): Commands => [['MULTI'], ['INCR', `${key}x`], ['INCR', `${key}y`], ['EXEC']];

export const PAIRS = {
  'GET, GET': (key, round) => [['GET', hot(key, round)]],
  'SET, GET': (key, round, side) => [side ? ['GET', hot(key, round)] : ['SET', hot(key, round), '1']],
  'SET, SET of a new key': (key, round) => [['SET', key + round, '1']],
  'SET, SET': (key, round) => [['SET', hot(key, round), '1']],
  'SET, DEL': (key, round, side) => [side ? ['DEL', hot(key, round)] : ['SET', hot(key, round), '1']],
  'SET, INCR of a new key': (key, round, side) => [side ? ['INCR', key + round] : ['SET', key + round, '1']],
  'SET, INCR': (key, round, side) => [side ? ['INCR', hot(key, round)] : ['SET', hot(key, round), '1']],
  'INCR, INCR of a new key': (key, round) => [['INCR', key + round]],
  'INCR, INCR': (key, round) => [['INCR', hot(key, round)]],
  'HSET, HGET of a paged hash': (key, round, side) => {
    if (round < 4) return [['HSET', hot(key, round), ...FIELDS]];
    const field = `field${(round * 37) % 300}`;
    return [side ? ['HGET', hot(key, round), field] : ['HSET', hot(key, round), field, String(round)]];
  },
  'MULTI, MULTI of new keys': (key, round) => multi(key + round),
  'MULTI, MULTI': (key) => multi(key),
  'EVAL, MGET': (key, _, side) => [
    side ? ['MGET', `${key}x`, `${key}y`] : ['EVAL', INCREMENT_BOTH, '2', `${key}x`, `${key}y`],
  ],
} satisfies Record<string, Pair>;
export type PairName = keyof typeof PAIRS;

export interface PairsOptions {
  readonly pair: PairName;
  /** One for each side. */
  readonly nodes: readonly string[];
  /** The rounds of this first period are not measured. */
  readonly settleMs: number;
  readonly measureMs: number;
}

export interface Measured {
  readonly errors: string[];
  /** In ascending order. */
  readonly latenciesMs: number[];
}

/** Starts a round ten times a second, on connections that have no command in flight. */
export async function runPairs(cluster: Cluster, options: PairsOptions): Promise<Measured> {
  const { pair, nodes, settleMs, measureMs } = options;
  const { clock } = cluster;
  const idle = nodes.map((): RespClient[] => []);
  const measured: Measured = { errors: [], latenciesMs: [] };
  const send = async (round: number, side: number): Promise<void> => {
    const client = idle[side]!.pop() ?? (await RespClient.open(cluster, nodes[side]!, 'pairs'));
    const startMs = clock.monotonicMs();
    const commands = PAIRS[pair](`${pair}:`, round, side);
    const reply = (await Promise.all(commands.map((words) => client.ask(...words)))).at(-1);
    idle[side]!.push(client);
    if (round * INTERVAL_MS < settleMs) return;
    measured.latenciesMs.push(clock.monotonicMs() - startMs);
    if (reply === undefined || reply.kind === 'error') measured.errors.push(reply?.text ?? 'no reply');
  };
  const sent: Promise<void>[] = [];
  for (let round = 0; round * INTERVAL_MS < settleMs + measureMs; round++) {
    sent.push(...nodes.map((_, side) => send(round, side)));
    await pause(clock, INTERVAL_MS);
  }
  await Promise.all(sent);
  for (const client of idle.flat()) client.close();
  measured.latenciesMs.sort((a, b) => a - b);
  return measured;
}
