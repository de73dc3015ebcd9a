/** Replies in pieces, compared with those of the same commands on flat collections. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import { definite } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { WorkMeter } from '../../src/base/work-meter.ts';
import { type CommandResult, READ_COLLECTION } from '../../src/ops/collections/operations.ts';
import { encodeReply, type Reply, spendOnStrings } from '../../src/ops/collections/reply.ts';
import type { FoundKey } from '../../src/ops/key-view.ts';
import { checkAtMost } from '../support/cost-bounds.ts';
import { inLong } from '../support/long.ts';
import { longTest } from '../support/long-test.ts';
import { CommandRunner } from './command-runner.ts';
import { HashRunner } from './hash/rig.ts';
import { loading } from './page-shelf.ts';

const FLAT = 2 ** 20;

/** The pieces of a reply. Each is made with an empty cache. */
function piecesOf(runner: CommandRunner, line: string, protocol: 2 | 3, pieceBytes?: number) {
  const [command, key, ...args] = line.split(' ') as [string, string];
  const [value, shelf] = [runner.values.get(key)!, runner.shelfOf(key)];
  const operation = { command, args: args.map(latin1Bytes), protocol, pieceBytes, bytesMax: 0, seed: 1 };
  const pieces: { text: string; pages: number; voidRuns: number }[] = [];
  let next: (() => CommandResult) | undefined = () =>
    READ_COLLECTION.apply(operation, { value, expiryMs: 0 } as FoundKey, runner.nowMs).result;
  while (next !== undefined) {
    shelf.cool();
    const { reply, rest }: CommandResult = loading(next);
    pieces.push({ text: latin1(reply), pages: shelf.loaded.size, voidRuns: shelf.voidRuns });
    next = rest && (() => rest(value));
  }
  return pieces;
}

/** One collection of each type. A few elements are much larger than the rest. */
function filled(pageBytes: number, size: number): CommandRunner {
  const runner = new CommandRunner(pageBytes);
  const random = new SeededRandom(size);
  for (let i = 0; i < size; i++) {
    const text = `e${random.below(4)}`.padEnd(random.below(30) === 0 ? 400 : 0, '.');
    const lines = [`rpush l ${text}`, `hset h f${i} ${text}`, `sadd s ${i}${text}`];
    lines.push(
      `zadd z ${random.below(50) / 2} m${i}`,
      `zadd lex 0 ${i}${text}`,
      `xadd x ${i + 1}-0 f ${text}`,
    );
    if (i === 0) lines.push('xgroup|create x g 0');
    lines.push(`xreadgroup GROUP g c${random.below(2)} STREAMS x >`);
    runner.nowMs++;
    for (const line of lines) runner.run(line.split(' '));
  }
  runner.flush();
  return runner;
}

function randomReads(random: SeededRandom, size: number): string[] {
  const any = (...choices: string[]) => choices[random.below(choices.length)]!;
  const some = () => random.below(size + 9);
  const ranks = () => any('0 -1', `${some()} ${some()}`, `-${some() + 1} -${random.below(9) + 1}`);
  const limit = () => any('', ` LIMIT ${random.below(20)} ${some() - 5}`);
  const [scores, low, high] = [any('', ' WITHSCORES'), any('-inf', '(3', '12'), any('+inf', '(20', '12')];
  const [first, last, count] = [
    any('-', `${some()}`),
    any('+', `(${some() + 1}`),
    any('', ` COUNT ${some()}`),
  ];
  return [
    ...['hgetall h', 'hkeys h', 'hvals h', 'smembers s', `srandmember s ${size}`],
    `hrandfield h ${size}${any('', ' WITHVALUES')}`,
    `zrandmember z ${size}${scores}`,
    `lrange l ${ranks()}`,
    `lpos l ${any('e1', 'none')}${any('', ' COUNT 0', count)}${any('', ' RANK -2', ' RANK 70')}${any('', ` MAXLEN ${some()}`)}`,
    `zrange z ${ranks()}${any('', ' REV')}${scores}`,
    `zrevrange z ${ranks()}${scores}`,
    `zrangebyscore z ${low} ${high}${scores}${limit()}`,
    `zrange z ${high} ${low} BYSCORE REV${limit()}${scores}`,
    `zrangebylex lex ${any('-', '[2')} ${any('+', '(7')}${limit()}`,
    `zrevrangebylex lex ${any('+', '(7')} ${any('-', '[2')}${limit()}`,
    `xrange x ${first} ${last}${count}`,
    `xrevrange x ${last} ${first}${count}`,
    `xpending x g${any('', ` IDLE ${some()}`)} ${first} ${last} ${some()}${any('', ' c1')}`,
  ];
}

t.test('the pieces of a reply add up to the buffered reply, and to that of a flat collection', async (t) => {
  const size = 300;
  const [flat, paged] = [filled(FLAT, size), filled(48, size)];
  const random = new SeededRandom(72);
  const streamed = new Set<string>();
  const wrong: string[] = [];
  for (let round = 0; round < inLong(24, 2); round++)
    for (const line of randomReads(random, size)) {
      const [protocol, pieceBytes] = [random.below(2) === 0 ? 2 : 3, [1, 60, 500, 3000][round % 4]!] as const;
      const pieces = piecesOf(paged, line, protocol, pieceBytes);
      const texts = [pieces, piecesOf(paged, line, protocol), piecesOf(flat, line, protocol, pieceBytes)].map(
        (each) => each.map(({ text }) => text).join(''),
      );
      if (new Set(texts).size > 1 || (pieces.length > 1 && pieces[0]!.text !== ''))
        wrong.push(`${line} (${pieceBytes})`);
      if (pieces.length > 2) streamed.add(line.split(' ')[0]!);
    }
  t.strictSame(wrong, []);
  t.equal(streamed.size, 17, 'each command was streamed');
});

t.test('a streamed hash announces and sends only its visible fields', async (t) => {
  const [timed, plain] = [new HashRunner(48), new HashRunner(FLAT)];
  for (let i = 100; i < 200; i++) {
    const lasts = i % 25 === 12;
    timed.run(`hsetex k PXAT ${lasts ? 3000 : 2000} FIELDS 1 f${i} v`.split(' '));
    if (lasts) plain.run(['hset', 'k', `f${i}`, 'v']);
  }
  timed.flush();
  timed.expire(2000);
  for (const line of ['hgetall k', 'hkeys k', 'hrandfield k 4 WITHVALUES']) {
    const pieces = piecesOf(timed, line, 2, 60).map(({ text }) => text);
    t.strictSame([pieces.join(''), pieces.length > 5], [plain.run(line.split(' ')), true], line);
  }
});

t.test('a buffered reply of several pieces is loaded together, not piece by piece', async (t) => {
  const runner = new CommandRunner(2048);
  const elements = Array.from({ length: 2000 }, (_, i) => `${i}`.padEnd(400, '.'));
  runner.run(['rpush', 'l', ...elements]);
  runner.flush();
  const [{ text, voidRuns }] = piecesOf(runner, 'lrange l 0 -1', 2) as [ReturnType<typeof piecesOf>[0]];
  t.equal(text, `*2000\r\n${elements.map((element) => `$400\r\n${element}\r\n`).join('')}`);
  checkAtMost(t, voidRuns, 3, 'rounds of loading');
});

longTest(
  'a piece reads a bounded number of pages, and ten times the size takes ten times the pages',
  async (t) => {
    const costsOf = (size: number, line: string) => {
      const runner = new CommandRunner(256);
      runner.run(['rpush', 'l', ...Array.from({ length: size }, (_, i) => `${i}`.padEnd(20, '.'))]);
      runner.run([
        'zadd',
        'z',
        ...Array.from({ length: size }, (_, i) => [`${i}`, `${i}`.padEnd(12, '.')]).flat(),
      ]);
      runner.flush();
      const pages = piecesOf(runner, line, 3, 8192).map((piece) => piece.pages);
      return { total: pages.reduce((sum, each) => sum + each), most: Math.max(...pages) };
    };
    for (const line of ['lrange l 0 -1', 'lpos l none', 'zrevrange z 0 -1 WITHSCORES']) {
      const [small, large] = [costsOf(1000, line), costsOf(10_000, line)];
      t.ok(large.total <= 12 * small.total && large.most <= 80, line, { small, large });
    }
  },
);

t.test('a piece of short elements has a bounded number of rows', async (t) => {
  const runner = new CommandRunner(2048);
  runner.run(['rpush', 'l', ...Array.from({ length: 10_000 }, () => 'x')]);
  runner.flush();
  const rows = piecesOf(runner, 'lrange l 0 -1', 2, 16_000).map(({ text }) => text.split('x').length - 1);
  t.strictSame(rows, [0, 4096, 4096, 1808]);
});

t.test('a short range of a large collection is not streamed', async (t) => {
  const runner = filled(48, 300);
  for (const line of [
    'lrange l 100 110',
    'zrevrange z 0 9',
    'xrevrange x + - COUNT 1',
    'lpos l e1',
    'xpending x g - + 10',
  ])
    t.equal(piecesOf(runner, line, 2, 1000).length, 1, line);
});

t.test('an array of strings costs the same with and without its encoding', async (t) => {
  const error = definite('TOO_LARGE', 'too many steps');
  const costOf = (sizeOf: () => number | undefined) => {
    const meter = new WorkMeter({ kind: 'whole', stepsMax: 1e6, batchSteps: 1e6, error });
    return [meter.measure(sizeOf), meter.steps];
  };
  const short: Reply[][] = [
    [],
    ['', undefined, '\xff'],
    Array.from({ length: 101 }, (_, i) => 'x'.repeat(i)),
  ];
  for (const protocol of [2, 3] as const)
    for (const items of short)
      t.strictSame(
        costOf(() => spendOnStrings(items, protocol)),
        costOf(() => encodeReply(items, protocol).length),
      );
  const others: Reply[][] = [['a', 1], ['a', ['b']], ['x'.repeat(256 * 1024)]];
  for (const items of others)
    t.strictSame(
      costOf(() => spendOnStrings(items, 2)),
      [undefined, 0],
    );
});
