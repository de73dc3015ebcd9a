/** How the runner classifies, groups and starts test files. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { type Job, planBatches, runWithin } from './schedule.ts';
import { findTestFiles } from './test-files.ts';

function file(name: string, cpu: number, wall: number, traits: Partial<Job> = {}): Job {
  const cost = { cpuMs: cpu * 1000, wallMs: wall * 1000 };
  return {
    name,
    form: 'short',
    isFull: false,
    isFuzz: false,
    isRealTime: true,
    hasOwnProcess: false,
    runsAlone: false,
    cost,
    ...traits,
  };
}

t.test('the kind of a file follows from its source', async (t) => {
  const files = new Map(findTestFiles().map((file) => [file.name, file]));
  t.matchStrict(files.get('base/crc32'), { isRealTime: false, hasOwnProcess: false, runsAlone: false });
  t.matchStrict(files.get('gateway/redis/script-keyspace.long'), { hasOwnProcess: true }, 'it has a hook');
  t.matchStrict(files.get('smoke'), { isRealTime: true });
  t.matchStrict(files.get('torture/torture.long'), { isRealTime: true, runsAlone: true });
  t.matchStrict(files.get('soak/fixed-seeds.full'), { isFull: true });
});

t.test('small files of one kind share a process, and the longest batch is first', async (t) => {
  const virtual = { isRealTime: false };
  const batches = planBatches([
    file('a/small', 1, 90, virtual),
    file('a/large', 50, 50, virtual),
    file('a/own', 1, 1, { ...virtual, hasOwnProcess: true }),
    file('b/small', 1, 1, virtual),
    file('b/other-form', 0.5, 0.5, { ...virtual, form: 'long' }),
    file('b/real', 1, 2),
    file('b/real.long', 1, 9),
    file('b/second', 1, 2),
  ]);
  t.strictSame(
    batches.map(({ files }) => files.map(({ name }) => name).join(' ')),
    ['a/large', 'b/real.long', 'b/real b/second', 'a/small b/small', 'a/own', 'b/other-form'],
  );
});

t.test('batches overlap only while their demand fits the cores', async (t) => {
  const batches = planBatches([
    file('busy', 9, 9),
    file('alone', 1, 8, { runsAlone: true }),
    file('idle1', 1, 7),
    file('busy2', 6, 6),
    file('idle2', 1, 5),
  ]);
  const running = new Set<string>();
  const starts: string[] = [];
  await runWithin(2, batches, async ({ files }) => {
    starts.push([...running.add(files[0]!.name)].join(' '));
    await nextTurn();
    running.delete(files[0]!.name);
  });
  t.strictSame(starts, ['busy', 'busy idle1', 'busy idle1 idle2', 'idle1 idle2 busy2', 'alone']);
});
