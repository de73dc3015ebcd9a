/** Pairs of conflicting commands through two healthy nodes. A slow replica should cost them no more than a dead one. */
import { messageOf } from '../../../src/base/errors.ts';
import { duration } from '../../harness/table.ts';
import { RedisPool } from '../../protocols/redis-pool.ts';
import type { NodeProcess } from '../../servers/node-process.ts';
import type { PhaseContext } from './phase.ts';
import { failureCount, PhaseTally } from './phase-tally.ts';

const INTERVAL_MS = 100;
const TIMEOUT_MS = 12_000;
/** The first part of the phase, in which the nodes detect the fault, is not counted. */
const DETECTION_SHARE = 1 / 3;
const INCREMENT_BOTH = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])";

const COMMANDS: readonly ((key: string) => string[])[] = [
  (key) => ['SET', `${key}:set`, '1'],
  (key) => ['INCR', `${key}:incr`],
  (key) => ['EVAL', INCREMENT_BOTH, '2', `${key}:x`, `${key}:y`],
];

/** Until the phase ends, sends each command on a new key through both nodes at once, ten times a second. */
export async function measureConflicts(context: PhaseContext, victim: NodeProcess): Promise<void> {
  const { clock } = context.shell;
  const nodes = context.cluster.nodes.filter((node) => node !== victim).slice(0, 2);
  const pools = nodes.map(({ address }) => new RedisPool(address, TIMEOUT_MS, context.shell));
  const tallies = COMMANDS.map(() => new PhaseTally());
  const send = async (pool: RedisPool, words: string[], tally: PhaseTally): Promise<void> => {
    const startMs = clock.monotonicMs();
    tally.begin(0);
    await pool.send(words).then(
      () => tally.success(clock.monotonicMs() - startMs),
      (error) => tally.failure(messageOf(error), true, clock.monotonicMs() - startMs),
    );
  };
  await context.sleep(context.durationMs * DETECTION_SHARE);
  const sent: Promise<void>[] = [];
  while (!context.isOver) {
    const key = `conflict:${clock.monotonicMs()}`;
    for (const [i, command] of COMMANDS.entries())
      sent.push(...pools.map((pool) => send(pool, command(key), tallies[i]!)));
    await context.sleep(INTERVAL_MS);
  }
  await Promise.all(sent);
  for (const pool of pools) pool.close();
  for (const [i, { latency, failed, operations }] of tallies.entries()) {
    const failures = failureCount(failed);
    context.note(
      `${failures > 0 ? '! ' : ''}conflicting ${COMMANDS[i]!('')[0]} through ${nodes.map(({ name }) => name).join(' and ')}: ` +
        `p50 ${duration(latency.p50)}, p99 ${duration(latency.p99)}, ${failures} of ${operations + failures} failed`,
    );
  }
}
