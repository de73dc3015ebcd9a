/** What a comparison with Redis cannot show: clocks, limits, the pages that a command touches, and reads that write nothing. */
import assert from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { parseCollection } from '../../../src/collections/parse.ts';
import { StreamEditor } from '../../../src/collections/stream/editor.ts';
import { ID_PART_MAX, idOf } from '../../../src/collections/stream/id.ts';
import { COLLECTION_COMMANDS } from '../../../src/ops/collections/all.ts';
import { CommandRunner } from '../command-runner.ts';
import { loading } from '../page-shelf.ts';
import { randomStreamCommand } from './random-commands.ts';

/** The stream `s` has the ids 1-0 to `length`-0, and the group `g`. `run` returns the scalars of a reply. */
function start(length: number, value = 'v', pageBytes = 256) {
  const runner = new CommandRunner(pageBytes);
  const stream = new StreamEditor();
  for (let i = 1n; i <= length; i++) stream.append({ id: idOf(i, 0n), fields: ['f', value] });
  runner.values.set('s', stream.seal());
  const run = (line: string) =>
    runner
      .run(line.split(' '))
      .replace(/[$*]\d+\r\n/g, '')
      .replaceAll('\r\n', ' ')
      .trim();
  run('xgroup|create s g 0 mkstream');
  runner.flush();
  return { runner, run };
}

t.test('a tree replies like a flat stream, and both stay valid', async (t) => {
  const untried = new Set(
    [...COLLECTION_COMMANDS.values()].filter(({ group }) => group === 'stream').map(({ name }) => name),
  );
  for (const pageBytes of [16, 100]) {
    const random = new SeededRandom(pageBytes);
    const [flat, paged] = [new CommandRunner(Number.POSITIVE_INFINITY), new CommandRunner(pageBytes)];
    for (let step = 0; step < 700; step++) {
      const words = randomStreamCommand(random, step);
      flat.nowMs = paged.nowMs = 1_000_000 + step;
      const reply = flat.run(words);
      assert.equal(paged.run(words), reply, `seed ${pageBytes}: ${words.join(' ')}`);
      if (!reply.startsWith('BAD') && words.some((word) => paged.values.get(word)?.isPaged))
        untried.delete(words[0]!);
      if (random.below(5) > 0) continue;
      for (const runner of [flat, paged]) {
        for (const value of runner.values.values())
          parseCollection(loading(() => value!.exported(true).encode()));
        runner.flush();
      }
    }
  }
  t.strictSame([...untried], []);
});

t.test('ids grow whatever the clock shows, even after the stream was emptied', async (t) => {
  const { runner, run } = start(0);
  const cases: [nowMs: number, given: string, reply: string | RegExp][] = [
    [500.5, '*', '500-0'],
    [500, '*', '500-1'],
    [100, '*', '500-2'],
    [900, '500-*', '500-3'],
    [900, '499-*', /equal or smaller/],
    [900, `600-${ID_PART_MAX}`, `600-${ID_PART_MAX}`],
    [900, '600-*', /equal or smaller/],
    [100, '*', '601-0'],
    [900, `${ID_PART_MAX + 1n}`, /Invalid stream ID/],
    [900, `${ID_PART_MAX}-${ID_PART_MAX}`, `${ID_PART_MAX}-${ID_PART_MAX}`],
    [900, '*', /exhausted/],
  ];
  for (const [nowMs, given, reply] of cases) {
    runner.nowMs = nowMs;
    t.matchStrict(run(`xadd s maxlen 0 ${given} f v`), reply, `${given} at ${nowMs}`);
  }
});

t.test('an entry is claimed once it has been idle, and a slow clock sees no negative time', async (t) => {
  const { runner, run } = start(1);
  run('xreadgroup group g c streams s >');
  const cases = [
    [400, 'xpending s g - + 9', '1-0 c :0 :1'],
    [1049, 'xclaim s g d 50 1', ''],
    [1049, 'xautoclaim s g d 50 -', '0-0'],
    [1050, 'xclaim s g d 50 1 1', '1-0 f v'],
    [1100, 'xautoclaim s g c 50 - justid', '0-0 1-0'],
    [1107, 'xpending s g idle 7 - + 9', '1-0 c :7 :2'],
    [
      1107,
      'xinfo|consumers s g',
      'name c pending :1 idle :7 inactive :7 name d pending :0 idle :57 inactive :57',
    ],
  ] as const;
  for (const [nowMs, line, reply] of cases) {
    runner.nowMs = nowMs;
    t.equal(run(line), reply, line);
  }
});

t.test('a command that finds nothing writes nothing', async (t) => {
  const { runner, run } = start(1);
  run('xreadgroup group g c noack streams s >');
  const before = runner.values.get('s');
  const reads = ['>', '0'].map((id) => `xreadgroup group g c streams s ${id}`);
  for (const line of [...reads, 'xack s g 1', 'xautoclaim s g c 0 0', 'xdel s 2', 'xtrim s maxlen 1']) {
    t.notMatch(run(line), /BAD/);
    t.ok(runner.values.get('s') === before, line);
  }
});

t.test('an approximate trim removes whole chunks', async (t) => {
  const cases = [
    [1, 'maxlen ~ 170', 0],
    [1, 'maxlen ~ 150', 75],
    [1, 'maxlen ~ 0', 250],
    [1, 'maxlen ~ 0 limit 199', 190],
    [200, 'maxlen ~ 10 limit 50', 50],
    [1, 'minid ~ 240 limit 0', 230],
    [1, 'maxlen ~ 21', 220],
    [1, 'maxlen ~ 60', 180],
    [1024, 'maxlen ~ 240', 8],
  ] as const;
  for (const [bytes, options, removed] of cases)
    t.equal(start(250, 'v'.repeat(bytes)).run(`xtrim s ${options}`), `:${removed}`, options);
});

t.test('a capped stream exceeds its cap by less than half, or by less than 100 entries', async (t) => {
  for (const [cap, longest] of [
    [20, 29],
    [300, 399],
  ] as const) {
    const { run } = start(cap, 'v');
    const lengths = Array.from({ length: 120 }, () => {
      run(`xadd s maxlen ~ ${cap} * f v`);
      return Number(run('xlen s').slice(1));
    });
    t.strictSame([Math.min(...lengths), Math.max(...lengths)], [cap, longest]);
  }
});

t.test('a backlog is delivered in portions, and a command touches few of its pages', async (t) => {
  const { runner, run } = start(8000, 'v', 2048);
  t.matchStrict(run('xreadgroup group g c streams s >'), / 5000-0 f v$/);
  runner.flush();
  const [shelf, original] = [runner.shelfOf('s'), runner.values.get('s')];
  // A path has two pages below the root.
  const cases: [line: string, read: number, written: number][] = [
    ['xlen s', 0, 0],
    ['xread streams s $', 0, 0],
    ['xadd s maxlen ~ 7950 * f v', 2, 2],
    ['xtrim s maxlen 1000', 2, 2],
    ['xrange s 4000 + count 2', 2, 0],
    ['xreadgroup group g c count 2 streams s >', 6, 4],
    ['xack s g 2500', 4, 4],
    ['xclaim s g d 0 2500', 8, 6],
    ['xpending s g', 4, 0],
    ['xgroup|delconsumer s g c', 8, 0],
    ['xgroup|destroy s g', 8, 0],
  ];
  for (const [line, read, written] of cases) {
    runner.values.set('s', original);
    shelf.cool();
    t.notMatch(run(line), /BAD/);
    const fresh = runner.values.get('s')!.store(shelf).freshPages.length;
    t.ok(
      shelf.loaded.size <= read && fresh <= written,
      `${line}: ${shelf.loaded.size} read, ${fresh} written`,
    );
  }
});

t.test('XINFO loads the pages of all consumers together', async (t) => {
  const { runner, run } = start(2000, 'v', 2048);
  for (let i = 0; i < 50; i++) run(`xreadgroup group g c${i} count 40 streams s >`);
  runner.flush();
  t.matchStrict(
    run('xinfo|stream s full'),
    /name c49 seen-time :1000 active-time :1000 pel-count :40 pending 1961-0 /,
  );
  t.ok(runner.shelfOf('s').voidRuns < 15);
});

t.test('XAUTOCLAIM examines large entries in portions', async (t) => {
  const { run } = start(3, 'v'.repeat(4 * 1024 * 1024), 2048);
  run('xclaim s g c 0 1 2 3 force justid');
  t.equal(run('xautoclaim s g d 0 0 justid'), '3-0 1-0 2-0');
  t.equal(run('xautoclaim s g d 0 3 justid'), '0-0 3-0');
});

t.test('consumers can drain a stream that producers have filled', async (t) => {
  const { runner, run } = start(0);
  runner.bytesMax = 4096;
  t.matchStrict(Array.from({ length: 200 }, () => run('xadd s * f v')).at(-1), /^TOO_LARGE/);
  t.equal(run('xreadgroup group g c count 2 streams s >'), 's 1000-0 f v 1000-1 f v');
});

t.test('a long name is refused, and nothing is delivered', async (t) => {
  const { run } = start(1);
  const name = 'n'.repeat(1024);
  for (const line of [`xgroup|create s ${name}n 0`, `xreadgroup group g ${name}n streams s >`])
    t.matchStrict(run(line), /at most 1024 bytes/);
  t.equal(run(`xreadgroup group g ${name} streams s >`), 's 1-0 f v');
});
