/** Runs of the simulator with large and long transactions, under all faults and with backups: the seeds of `large.txt`. */
import t from 'tap';
import { ReplyStreams } from '../../src/service/reads/reply-streams.ts';
import { LargeAttempt } from '../../src/transactions/large/large-attempt.ts';
import { LongQueue } from '../../src/transactions/long/queue.ts';
import { RecordTrees } from '../../src/transactions/protocol/record-trees.ts';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { fixedSeeds } from '../support/seeds.ts';
import type { GivenOptions } from './options.ts';
import { patch } from './planted/planted-bug.ts';
import { failureText } from './report.ts';
import { ALL_FAULTS } from './seed-runs.ts';
import { simulate } from './simulator.ts';

const PATHS = {
  'large attempts': [LargeAttempt.prototype, 'decide'],
  'long runs': [LongQueue.prototype, 'run'],
  'paged records': [RecordTrees.prototype, 'withRecord'],
  'streamed reads': [ReplyStreams.prototype, 'open'],
} as const;

t.test('large transactions are strictly serializable under all faults', async (t) => {
  const calls = new Map<string, number>();
  for (const [name, [prototype, method]] of Object.entries(PATHS)) {
    const target = prototype as unknown as Record<string, (...args: unknown[]) => unknown>;
    const original = target[method]!;
    calls.set(name, 0);
    t.teardown(
      patch(target, {
        [method](...args: unknown[]) {
          calls.set(name, calls.get(name)! + 1);
          return original.apply(this, args);
        },
      }),
    );
  }
  const strings: GivenOptions = { ...ALL_FAULTS, large: true, nodes: 4 };
  for (const seed of coveringSeeds(fixedSeeds('large'), () => ![...calls.values()].includes(0)))
    for (const given of [strings, { ...strings, pages: true } as const]) {
      const result = await simulate(seed, given);
      t.ok(result.ok, result.ok ? `seed ${seed}` : failureText(result, given));
    }
  for (const [name, count] of calls) t.ok(count > 0, `${name}: ${count}`);
});
