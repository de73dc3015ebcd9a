/** The work and the rounds of loading that long commands and sequences take on trees. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import { definite } from '../../src/base/errors.ts';
import { WorkMeter } from '../../src/base/work-meter.ts';
import { evaluate } from '../../src/ops/evaluate.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import { longTest } from '../support/long-test.ts';
import { CommandRunner } from './command-runner.ts';
import { loading } from './page-shelf.ts';

const NAMES = Array.from({ length: 4000 }, (_, i) => String(1_000_000 + i));

function meter(batchSteps = Number.POSITIVE_INFINITY): WorkMeter {
  const error = definite('TOO_LARGE', 'too much work');
  return new WorkMeter({ kind: 'whole', stepsMax: Number.POSITIVE_INFINITY, batchSteps, error });
}

function stepsOf(run: () => unknown): number {
  const used = meter();
  used.measure(run);
  return used.steps;
}

/** Creates a collection with cold pages. The commands here omit their key. */
function coldKey([command, ...args]: readonly string[]) {
  const runner = new CommandRunner(512);
  runner.run([command!, 'key', ...args]);
  runner.flush();
  const found = { value: runner.values.get('key'), expiryMs: 0, version: NO_VERSION };
  return { found, shelf: runner.shelfOf('key') };
}

function sequenceOf(commands: readonly (readonly string[])[]) {
  const common = { op: 'changeCollection', bytesMax: 2 ** 30, seed: 1 };
  const operations = commands.map(([command, ...args]) => ({
    ...common,
    command,
    args: args.map((arg) => latin1Bytes(arg)),
  }));
  return { op: 'sequence', operations } as const;
}

t.test('combining two trees takes about the work of flat sets', async (t) => {
  const runners = [new CommandRunner(Number.POSITIVE_INFINITY), new CommandRunner(512)];
  for (const runner of runners) {
    for (const key of ['a', 'b']) runner.run(['sadd', key, ...NAMES]);
    runner.flush();
    runner.run(['sunion', 'a', 'b']);
  }
  for (const line of ['sinter a b', 'sdiff a b', 'zinter 2 a b']) {
    const [flat, paged] = runners.map((runner) => stepsOf(() => runner.run(line.split(' '))));
    t.ok(paged! < 1.3 * flat!, `${line}: ${paged} steps against ${flat}`);
  }
});

t.test('a sequence of pops loads its pages together, and few others', async (t) => {
  const elements = NAMES.slice(0, 600).map((name) => name.padEnd(250));
  for (const [pop, last] of [
    ['lpop', 99],
    ['rpop', 500],
  ] as const) {
    const { found, shelf } = coldKey(['rpush', ...elements]);
    const sequence = sequenceOf(Array.from({ length: 100 }, () => [pop]));
    const { answers } = loading(() => evaluate(sequence, found, 0)).result;
    t.equal(latin1(answers!.at(-1)!.reply as Uint8Array), `$250\r\n${elements[last]}\r\n`);
    t.ok(
      shelf.voidRuns <= 6 && shelf.loaded.size <= 56,
      `${pop}: ${shelf.loaded.size} pages in ${shelf.voidRuns} rounds`,
    );
  }
});

t.test('refusing to get a huge collection takes little work', async (t) => {
  const { found } = coldKey(['rpush', ...Array<string>(17).fill('x'.repeat(2 ** 20))]);
  const get = () => evaluate({ op: 'get', anyType: true }, found, 0);
  t.ok(stepsOf(() => t.throws(get, { code: 'TOO_LARGE' })) < 1000);
});

t.test('a transaction that is longer than a batch still loads many pages at a time', async (t) => {
  const { found, shelf } = coldKey(['sadd', ...NAMES]);
  const sequence = sequenceOf(NAMES.filter((_, i) => i % 64 === 0).map((name) => ['srem', name]));
  const { next } = loading(() => meter(10_000).measure(() => evaluate(sequence, found, 0)));
  t.matchStrict(next?.value, { size: NAMES.length - sequence.operations.length });
  t.ok(shelf.voidRuns <= 15, `${shelf.voidRuns} rounds`);
});

longTest('long commands on cold trees give the results of flat collections, in few rounds', async (t) => {
  const runners = [new CommandRunner(Number.POSITIVE_INFINITY), new CommandRunner(512)];
  const membersOf = (step: number) =>
    NAMES.filter((_, i) => i % step === 0).map((name) => name.padEnd(80, '.'));
  for (const runner of runners) {
    for (const step of [1, 2, 3])
      runner.run([
        'zadd',
        `z${step}`,
        ...membersOf(step).flatMap((name, i) => [`${(i * 7919) % 101}.1`, name]),
      ]);
    runner.run(['rpush', 'l', ...membersOf(1)]);
  }
  const [flat, paged] = runners as [CommandRunner, CommandRunner];
  for (const line of [
    'zunionstore d 4 z3 z1 z2 z3 weights 1 2 3 4',
    'zinterstore d 2 z1 z3',
    'zdiffstore d 3 z2 z3 none',
    'zrangestore d z1 100 3000',
    'zpopmax d 1000',
    'zremrangebyrank d 300 1500',
    'zremrangebyscore z1 10 40',
    'rpop l 3000',
  ]) {
    paged.flush();
    const words = line.split(' ');
    const replies = (runner: CommandRunner) =>
      [
        words,
        ...['d', 'z1'].flatMap((key) => [
          ['zrange', key, '0', '-1', 'withscores'],
          ['zinter', '2', key, key],
        ]),
      ].map((each) => runner.run(each));
    t.ok(replies(paged).join() === replies(flat).join(), line);
    t.ok(paged.shelfOf('z1').voidRuns <= 16, `${paged.shelfOf('z1').voidRuns} rounds`);
  }
});
