/** `kvcli export redis://…` from a node in this process into real Redis servers. */
import { readFile } from 'node:fs/promises';
import t, { type Test } from 'tap';
import { startNode } from '../../../cli/embed.ts';
import { WriteBatches } from '../../../cli/transfer/redis/write-batches.ts';
import { testWith } from '../../clients/tools.ts';
import { freePorts } from '../../process/ports.ts';
import {
  type Command,
  differingKeys,
  dump,
  kvcli,
  SAMPLE,
  SAMPLE_KEYS,
  send,
  sourceWith,
  startSource,
  wordsOf,
} from './rig.ts';

const MANUAL = await readFile(new URL('../../../../cli/docs/migrate.md', import.meta.url), 'utf8');
const RULES = [
  .../\*\*Permissions:\*\* `(.+?)`\. An export also needs `(.+?)`/
    .exec(MANUAL)!
    .slice(1)
    .join(' ')
    .split(' '),
];
const STREAM: readonly Command[] = [
  ['SELECT', 2],
  ...[1, 2, 3, 4].map((id) => ['XADD', 'stream', id, 'n', id]),
  ['XGROUP', 'CREATE', 'stream', 'g', 0],
  ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 3, 'STREAMS', 'stream', '>'],
  ['XDEL', 'stream', 2],
  ['EXPIRE', 'stream', 3600],
];
const LARGE: readonly Command[] = [
  ['SELECT', 15],
  ...Array.from({ length: 20 }, (_, i) => ['RPUSH', 'large', `${i}`.padEnd(100_000, '.')]),
];

const node = await startNode();
t.teardown(() => node.close());

function test(name: string, commands: readonly Command[], body: (t: Test) => Promise<void>): Promise<void> {
  return testWith(t, ['redis-server'], name, async (t) => {
    await send(node.address, [['FLUSHALL'], ...commands]);
    await body(t);
  });
}

const run = (url: string, ...args: string[]) =>
  kvcli(node.address, ['export', `redis://${url}`, '--json', ...args]);
const listed = ({ json }: Awaited<ReturnType<typeof run>>) =>
  json().failures.map(({ db, key, reason }) => `${reason} ${db}/${key}`);
const keysIn = async (address: string) => [...(await dump(address)).contents.keys()].sort();

await test(
  "every type and database is written, with the manual's rules",
  [...SAMPLE, ...STREAM, ...LARGE],
  async (t) => {
    const target = await sourceWith(t, [['ACL', 'SETUSER', 'writer', 'on', '>pw', ...RULES]]);
    const url = `writer:pw@${target}`;
    const dry = await run(url, '--dry-run');
    t.strictSame(
      [dry.exitCode, dry.json().storable, await keysIn(target)],
      [0, SAMPLE_KEYS + 2, []],
      dry.notes,
    );
    t.equal((await run(url, '--verify')).json().failed, SAMPLE_KEYS + 2);
    const copy = await run(url);
    t.strictSame([copy.exitCode, copy.json().stored], [0, SAMPLE_KEYS + 2], copy.text);
    // No command sets the time when a consumer was seen.
    t.strictSame(
      differingKeys(await dump(node.address), await dump(target)).filter((key) => key !== '2/stream'),
      [],
    );
    const streamOf = async (address: string) =>
      (
        await send(address, [
          ['SELECT', 2],
          ['XINFO', 'STREAM', 'stream', 'FULL'],
        ])
      )
        .flatMap(wordsOf)
        .filter((_, i, words) => !/^(radix|seen-time|active-time)/.test(words[i - 1] ?? ''))
        .filter((word) => word !== 'active-time');
    t.strictSame(await streamOf(target), await streamOf(node.address));
    t.equal((await dump(target)).expiries.size, 4);
    for (const args of [['--verify', '--ttl-tolerance', '60'], []])
      t.equal((await run(url, ...args)).exitCode, 0);
  },
);

await test(
  'a key with another value is kept unless --replace is given',
  [...SAMPLE, ...STREAM, ...LARGE],
  async (t) => {
    const target = await sourceWith(t, [
      ['SET', 'hash', 'old'],
      ['SET', 'text', 'zero'],
      ['SET', 'other', 'old'],
      ['SELECT', 15],
      ['RPUSH', 'large', 'old'],
    ]);
    const before = await dump(target);
    for (const [args, exitCode] of [
      [['--dry-run'], 1],
      [[], 2],
    ] as const) {
      const outcome = await run(target, ...args);
      t.strictSame([outcome.exitCode, listed(outcome)], [exitCode, ['exists 0/hash', 'exists 15/large']]);
    }
    const { contents } = await dump(target);
    t.strictSame(
      [...before.contents].filter(([key, value]) => contents.get(key) !== value),
      [],
    );
    t.equal((await run(target, '--replace')).exitCode, 0);
    t.strictSame(listed(await run(target, '--verify', '--ttl-tolerance', '60')), ['extra 0/other']);
  },
);

await test('--prefix, --db and the URL select keys and databases', SAMPLE, async (t) => {
  const target = await startSource(t, '--databases', '3');
  await run(target, '--prefix', 'te');
  await run(`${target}/2`, '--db', '1', '--prefix', 'long:h');
  t.strictSame([...(await dump(target, [0, 1, 2])).contents.keys()].sort(), [
    '0/text',
    '1/text',
    '2/long:hash',
  ]);
  t.equal((await run(target, '--prefix', 'te', '--verify')).exitCode, 0);
  await send(node.address, [
    ['SELECT', 9],
    ['SET', 'tenth', 1],
  ]);
  for (const args of [['--dry-run'], []])
    t.strictSame(listed(await run(target, '--prefix', 'te', ...args)), ['database 9/tenth']);
});

await test(
  'a key stays as it was if the target loses its replacement before the rename',
  LARGE,
  async (t) => {
    const select = ['SELECT', 15];
    const target = await sourceWith(t, [select, ['SET', 'large', 'old', 'EX', 3600]]);
    const { add } = WriteBatches.prototype;
    t.capture(
      WriteBatches.prototype,
      'add',
      async function (this: WriteBatches, write: Parameters<typeof add>[0]) {
        await send(target, [
          select,
          ['EVAL', "redis.call('DEL', redis.call('KEYS', 'quoral-export:*')[1])", 0],
        ]);
        return add.call(this, write);
      },
    );
    t.strictSame(listed(await run(target, '--replace')), ['target 15/large']);
    t.strictSame([await keysIn(target), (await dump(target)).expiries.size], [['15/large'], 1]);
  },
);

await test('a target without room fails the export, and the dry run warns of it', LARGE, async (t) => {
  for (const policy of ['noeviction', 'allkeys-lru']) {
    const target = await startSource(t, '--maxmemory', '2mb', '--maxmemory-policy', policy);
    t.matchStrict(String((await run(target, '--dry-run')).json().warnings), /raise its maxmemory/);
    const outcome = await run(target);
    t.strictSame(
      [outcome.exitCode, listed(outcome), await keysIn(target)],
      [2, ['target 15/large'], []],
      outcome.text,
    );
  }
});

await test(
  'a key that the user may not write fails alone',
  [['MSET', 'a1', 1, 'a2', 2, 'b', 3, 'a3', 4]],
  async (t) => {
    const target = await sourceWith(t, [['ACL', 'SETUSER', 'narrow', 'on', '>pw', '+@all', '%R~*', '~a*']]);
    t.strictSame(
      [listed(await run(`narrow:pw@${target}`)), await keysIn(target)],
      [['target 0/b'], ['0/a1', '0/a2', '0/a3']],
    );
  },
);

await test(
  'a replica, a Redis Cluster, a missing password and misplaced options are refused',
  [],
  async (t) => {
    const [bus] = await freePorts(1);
    const primary = await startSource(t, '--requirepass', 'pw');
    const rows: [args: string[], message: RegExp][] = [
      [[`redis://${primary}`], /target requires a password; .*QUORAL_TARGET_PASSWORD/],
      [[`redis://${await startSource(t, '--replicaof', ...primary.split(':'))}`], /target is a replica/],
      [
        [`redis://${await startSource(t, '--cluster-enabled', 'yes', '--cluster-port', `${bus}`)}`],
        /target is a node of a Redis Cluster/,
      ],
      [[`redis://${primary}`, '--format', 'csv'], /--format applies to files/],
      [[`redis://${primary}`, '--follow', '--verify'], /mutually exclusive/],
      [[`redis://${primary}`, '--finish-file', 'f'], /--finish-file needs --follow/],
      [['-', '--replace'], /--replace applies to a redis:\/\/ target/],
    ];
    for (const [args, message] of rows) {
      const { exitCode, notes } = await kvcli(node.address, ['export', ...args]);
      t.matchStrict(`${exitCode} ${notes}`, new RegExp(`^2 .*${message.source}`));
    }
    const env = { QUORAL_TARGET_PASSWORD: 'pw' };
    t.equal((await kvcli(node.address, ['export', `redis://${primary}`], { env })).exitCode, 0);
  },
);
