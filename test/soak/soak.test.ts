/** The soak runner, on stand-in instruments that pass, fail, crash or hang. */
import t from 'tap';
import { parseSeeds } from '../support/seeds.ts';
import { runBatch } from './batch.ts';
import { Coverage } from './coverage.ts';
import { type Instrument, instrumentNamed } from './instruments.ts';
import { soak } from './soak.ts';

/** Runs `script` with the first seed of the batch as its argument. */
function scripted(name: string, script: string, runsAlone = false): Instrument {
  const command = (first: number) => ({ args: ['-e', script, `${first}`] });
  return { name, weight: 1, runsAlone, batch: 3, failingSeed: /^bad (\d+)/gm, command };
}

const PASSES = '0';
const FAILS_SECOND = 'console.log("bad", String(+process.argv[1] + 1)); process.exitCode = 1';

async function soaked(...instruments: Instrument[]): Promise<{ isOk: boolean; text: string }> {
  const lines: string[] = [];
  const isOk = await soak({ instruments, durationMs: 0, jobs: 2, print: (line) => lines.push(line) });
  return { isOk, text: lines.join('\n') };
}

t.test('every instrument runs once even without time, and those that run alone come last', async (t) => {
  const { isOk, text } = await soaked(scripted('a', PASSES, true), scripted('b', PASSES));
  t.equal(isOk, true);
  t.matchStrict(text, /^ok {3}b: 3 from seed \d+\nok {3}a: .*\n6 passed, 0 failed$/s);
});

t.test('a failing seed fails the soak, and is printed with its command and its file', async (t) => {
  const { isOk, text } = await soaked(scripted('a', PASSES), scripted('b', FAILS_SECOND));
  t.equal(isOk, false);
  t.matchStrict(
    text,
    /bad (\d+)\n.*FAIL b seed \1\n {2}repeat it with: node -e .* \1\n {2}write a named test/s,
  );
  t.matchStrict(text, /\n3 passed, 1 failed$/);
});

t.test('a batch that crashes or hangs fails as a whole', async (t) => {
  const crashed = await runBatch(scripted('a', 'throw 1'), 7);
  t.matchStrict(crashed, { passed: 0, failures: [{ seeds: '7..9' }] });
  const hung = await runBatch(scripted('a', 'setInterval(() => {}, 1000)'), 7, { timeoutMs: 200 });
  t.matchStrict(hung, { passed: 0, failures: [{ seeds: '7..9' }], output: /killed after 0.2 s/ });
});

t.test('the table counts runs and faults, and tells failures of safety from those of liveness', async (t) => {
  const output = [
    'ok   seed 1: a; 5 faults; 0',
    ...[
      'FAIL seed 2: a; 7 faults; 0',
      'seed 2 failed:',
      '  liveness: slow',
      '  growth: full',
      'repeat it with: 2',
    ],
    ...['FAIL seed 3: a; 1 fault; 0', '  no healing: stuck', '  lost write: k', '  repeat it with: 3'],
    ...['FAIL seed 4: a; 1 fault; 0', '  no repair: k', '  repeat it with: 4'],
  ];
  const script = `console.log(${JSON.stringify(output.join('\n'))}); process.exitCode = 1`;
  const { text } = await soaked({ ...scripted('a', script), failingSeed: /^FAIL seed (\d+)/gm });
  t.matchStrict(
    text,
    /\nkind +minutes +runs +faults +safety failures +liveness failures\na +0\.\d +4 +14 +1 +2\n/,
  );
});

t.test('a function counts as executed if any batch has run it', async (t) => {
  const coverage = new Coverage();
  const script = (path: string, ...counts: number[]) => ({
    url: `file:///x/dist/${path}.js`,
    functions: counts.map((count, i) => ({
      functionName: `f${i}`,
      ranges: [{ startOffset: 10 * i, count }],
    })),
  });
  coverage.add([script('src/storage/a', 1, 0, 0, 0), script('src/client/b', 0)]);
  coverage.add([script('src/storage/a', 0, 3, 0, 1)]);
  t.matchStrict(
    coverage.report(),
    /executed:\n {2}storage\/a.ts: f2\n {2}replication.*\n {2}storage: 1 of 4 \(25.0 %\)/,
  );
});

t.test('the name of a fixed mix gives the flags of the simulator', async (t) => {
  const { args } = instrumentNamed('simulator-queues-all-faults').command(1, 1);
  t.strictSame(args.slice(-3), ['--queues', '--faults', 'all']);
  t.throws(() => instrumentNamed('simulator-queus'), /unknown instrument/);
});

t.test('a file of seeds has seeds, ranges and comments, and nothing else', async (t) => {
  t.strictSame(parseSeeds('# why\n1..3\n\n70 # a bug\n'), [1, 2, 3, 70]);
  for (const line of ['3..1', '1, 2', 'seed 4'])
    t.throws(() => parseSeeds(line), /neither a seed nor a range/);
});
