/** Sends the trace to the cluster and to Redis. Each step has as many reads and writes as any other, so their costs compare. */
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { type BatchConnection, type CommandArgs, textOf } from '../../protocols/batch-connection.ts';
import type { Plan } from './options.ts';
import { REFERENCE_VALUE } from './reference.ts';
import { type Item, Trace } from './trace.ts';

const STEP = { writes: 100, skewedReads: 50, hotReads: 10 };
export const OTHER_KEYS = 2000;
/** Outlasts the time for which the nodes evict nothing after a declaration. */
const WARM_UP = { ms: 6000, pauseMs: 20 };
const TIMEOUT_MS = 60_000;

/** Runs one step at a time. */
export interface Lane {
  readonly node: BatchConnection;
  readonly redis: BatchConnection;
}

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const get = ({ key }: Item) => ['GET', key];

export class Load {
  readonly trace: Trace;
  /** `reads` and the hits are those of the skewed keys. */
  readonly tally = { written: 0, refused: 0, failed: 0, reads: 0, hits: 0, redisHits: 0 };
  firstError: string | null = null;
  /** The slowest pipeline since the caller has reset this. */
  slowestMs = 0;
  isStopped = false;
  readonly #plan: Plan;
  readonly #lanes: readonly Lane[];
  readonly #clock: Clock;
  readonly #hot: Item[];
  readonly #others = times(OTHER_KEYS, (i) => `other:${i}`);
  readonly #expiry: string[];

  constructor(plan: Plan, lanes: readonly Lane[], clock: Clock) {
    this.#plan = plan;
    this.#lanes = lanes;
    this.#clock = clock;
    this.trace = new Trace(plan.mix, plan.keyBytes);
    this.#hot = times(plan.hotKeys, (i) => this.trace.hot(i));
    this.#expiry = plan.ttlSeconds === undefined ? [] : ['EX', `${plan.ttlSeconds}`];
  }

  /** Writes the keys that must stay. The warm-up keeps compilation out of the cost before eviction. */
  async prepare(): Promise<void> {
    const { node, redis } = this.#lanes[0]!;
    const others = this.#others.map((key, i) => ['SET', key, 'v', ...(i % 2 === 0 ? [] : ['EX', '864000'])]);
    const endMs = this.#clock.monotonicMs() + WARM_UP.ms;
    await sendOrThrow(node, others);
    for (let step = 0; this.#clock.monotonicMs() < endMs; step++) {
      const sets = times(STEP.writes, (i) => others[(step * STEP.writes + i) % OTHER_KEYS]!);
      const gets = this.#others.slice(0, STEP.skewedReads).map((key) => ['GET', key]);
      await sendOrThrow(this.#lanes[step % this.#lanes.length]!.node, [...sets, ...gets]);
      await pause(this.#clock, WARM_UP.pauseMs);
    }
    await sendOrThrow(
      node,
      this.#hot.map(({ key, value }) => ['SET', key, value]),
    );
    await sendOrThrow(
      redis,
      this.#hot.map(({ key }) => ['SET', key, REFERENCE_VALUE]),
    );
  }

  /** Runs until {@link isStopped}. Late steps catch up. */
  async run(): Promise<void> {
    const { rate } = this.#plan;
    const startMs = this.#clock.monotonicMs();
    let steps = 0;
    const drive = async (lane: Lane) => {
      while (!this.isStopped) {
        const step = steps++;
        const waitMs =
          rate === 0 ? 0 : startMs + (1000 * step * STEP.writes) / rate - this.#clock.monotonicMs();
        if (waitMs > 0) await pause(this.#clock, waitMs);
        await this.#step(lane, step);
      }
    };
    await Promise.all(this.#lanes.map(drive));
  }

  /** The load never writes these keys again, so a loss at any time shows at the end. */
  async losses(): Promise<{ hotLost: number; otherLost: number }> {
    const lost = async (keys: string[]) => {
      const replies = await sendOrThrow(
        this.#lanes[0]!.node,
        keys.map((key) => ['EXISTS', key]),
      );
      return replies.filter((reply) => textOf(reply) !== '1').length;
    };
    return { hotLost: await lost(this.#hot.map(({ key }) => key)), otherLost: await lost(this.#others) };
  }

  async #step({ node, redis }: Lane, step: number): Promise<void> {
    const skewed = times(STEP.skewedReads, () => this.trace.nextSkewed());
    const hot = times(STEP.hotReads, (i) => this.#hot[(step * STEP.hotReads + i) % this.#hot.length]!);
    const reads = [...skewed, ...hot].map(get);
    const missesOf = (replies: Reply[]) => skewed.filter((_, i) => replies[i]!.type !== 'string');
    const [misses, redisMisses] = await Promise.all([
      this.#send(node, reads).then(missesOf),
      sendOrThrow(redis, reads).then(missesOf),
    ]);
    const cold = times(STEP.writes - misses.length, () => this.trace.nextCold());
    const [replies] = await Promise.all([
      this.#send(
        node,
        [...misses, ...cold].map(({ key, value }) => ['SET', key, value, ...this.#expiry]),
      ),
      sendOrThrow(
        redis,
        [...redisMisses, ...cold].map(({ key }) => ['SET', key, REFERENCE_VALUE, ...this.#expiry]),
      ),
    ]);
    this.tally.written += replies.filter(({ type }) => type !== 'error').length;
    this.tally.reads += skewed.length;
    this.tally.hits += skewed.length - misses.length;
    this.tally.redisHits += skewed.length - redisMisses.length;
  }

  async #send(node: BatchConnection, commands: CommandArgs[]): Promise<Reply[]> {
    const startMs = this.#clock.monotonicMs();
    const replies = await node.send(commands, TIMEOUT_MS);
    this.slowestMs = Math.max(this.slowestMs, this.#clock.monotonicMs() - startMs);
    for (const error of replies.filter(({ type }) => type === 'error').map(textOf)) {
      this.tally[error.startsWith('OOM') ? 'refused' : 'failed']++;
      this.firstError ??= error;
    }
    return replies;
  }
}

/** For requests whose failure must not look like a miss or a lost key. */
async function sendOrThrow(connection: BatchConnection, commands: CommandArgs[]): Promise<Reply[]> {
  const replies: Reply[] = [];
  const chunk = 2 * STEP.writes;
  for (let at = 0; at < commands.length; at += chunk)
    replies.push(...(await connection.send(commands.slice(at, at + chunk), TIMEOUT_MS)));
  const at = replies.findIndex(({ type }) => type === 'error');
  if (at >= 0) throw new Error(`${commands[at]![0]} failed: ${textOf(replies[at]!)}`);
  return replies;
}
