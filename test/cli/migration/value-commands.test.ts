/** A value that is read from a real Redis, and rebuilt there with plain commands, equals the original. */
import t from 'tap';
import { CollectionSorter } from '../../../cli/transfer/large/collection-sorter.ts';
import { type AnyValue, closeValue } from '../../../cli/transfer/large/spooled-collection.ts';
import { itemsIn } from '../../../cli/transfer/redis/pipeline.ts';
import { COMMANDS, collectionOf } from '../../../cli/transfer/redis/types.ts';
import { commandsToBuild } from '../../../cli/transfer/redis/value-commands.ts';
import type { Collection, CollectionType } from '../../../src/collections/collection.ts';
import { ListEditor } from '../../../src/collections/editors.ts';
import { FragmentBuilder } from '../../../src/collections/stream/fragment.ts';
import { parseId } from '../../../src/collections/stream/id.ts';
import { encodeState, SECTION } from '../../../src/collections/stream/layout.ts';
import { REPLY_LIMITS, ReplyReader } from '../../../src/wire/resp/reply-reader.ts';
import { encodeCommand, RespClient } from '../../clients/resp-client.ts';
import type { Reply } from '../../clients/resp-reply.ts';
import { testWith } from '../../clients/tools.ts';
import { fc } from '../../support/fast-check.ts';
import { startSource, wordsOf } from './rig.ts';

type Words = readonly (string | number)[];

const KEY = 'original';
const COPY = 'copy\xff';
const ID_MAX = `${2n ** 64n - 1n}-${2n ** 64n - 1n}`;
/** They describe the server's memory, or cannot be set. */
const IGNORED = /^(radix-tree-|seen-time|active-time)/;

const word = fc.constantFrom('', 'a', 'b', '7', '-0', '007', '\xff\0\r\n', 'x'.repeat(70));
const score = fc.oneof(
  fc.constantFrom('inf', '-inf', '-0', '5e-324', '-2.2250738585072009e-308', '1e21', '9007199254740993'),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
);
const small = fc.nat(12);
const id = fc.oneof({ weight: 20, arbitrary: small.map((ms) => `${ms}-0`) }, fc.constantFrom('0-1', ID_MAX));
const [group, consumer] = [fc.constantFrom('g', '\xff'), fc.constantFrom('c', 'd', '')];

function command(...parts: (string | number | fc.Arbitrary<string | number>)[]): fc.Arbitrary<Words> {
  return fc.tuple(...parts.map((part) => (typeof part === 'object' ? part : fc.constant(part))));
}

const STEPS: Readonly<Record<CollectionType, fc.Arbitrary<Words>>> = {
  hash: command('HSET', KEY, word, word),
  set: command('SADD', KEY, word),
  list: command('LPUSH', KEY, word),
  zset: command('ZADD', KEY, score, fc.oneof(word, fc.nat())),
  stream: fc.oneof(
    { weight: 4, arbitrary: command('XADD', KEY, id, word, word, word, word) },
    { weight: 2, arbitrary: command('XGROUP', 'CREATE', KEY, group, fc.constantFrom(0, '$'), 'MKSTREAM') },
    {
      weight: 3,
      arbitrary: command('XREADGROUP', 'GROUP', group, consumer, 'COUNT', small, 'STREAMS', KEY, '>'),
    },
    command('XCLAIM', KEY, group, consumer, 0, id, id, 'TIME', fc.nat(1), 'RETRYCOUNT', fc.nat(1), 'FORCE'),
    command('XGROUP', 'CREATECONSUMER', KEY, group, consumer),
    command('XGROUP', 'SETID', KEY, group, id),
    command('XGROUP', 'SETID', KEY, group, id, 'ENTRIESREAD', small),
    command('XACK', KEY, group, id),
    command('XDEL', KEY, id, id, id),
    command('XTRIM', KEY, 'MAXLEN', fc.nat(2)),
    command('XSETID', KEY, id),
    command('XSETID', KEY, id, 'ENTRIESADDED', small, 'MAXDELETEDID', id),
  ),
};

function encode(reply: Reply): string {
  if ('items' in reply) return `*${reply.items.length}\r\n${reply.items.map(encode).join('')}`;
  if ('bytes' in reply) return `$${reply.bytes.length}\r\n${reply.bytes.toString('latin1')}\r\n`;
  return `${reply.kind === 'integer' ? ':' : ''}${wordsOf(reply)}\r\n`;
}

function converted(type: CollectionType, reply: Reply): Collection {
  const [parsed] = new ReplyReader(REPLY_LIMITS).read(Buffer.from(encode(reply), 'latin1'));
  return collectionOf(type, itemsIn(parsed))!;
}

function normalized(type: CollectionType, reply: Reply): unknown[] {
  const words = wordsOf(reply);
  if (type === 'stream') return words.filter((_, i) => !IGNORED.test(words[i - 1] ?? ''));
  if (type === 'set') return words.sort();
  if (type === 'hash')
    return words.flatMap((name, i) => (i % 2 === 0 ? `${name}=${words[i + 1]}` : [])).sort();
  // Quoral stores the score −0 as 0.
  return words.map((each, i) => (type === 'zset' && i % 2 === 1 && each === '-0' ? '0' : each));
}

await testWith(t, ['redis-server'], 'values are rebuilt', async (t) => {
  const client = await RespClient.open(t, await startSource(t));
  const run = (commands: readonly Words[]) => {
    const encoded = commands.map((words) =>
      encodeCommand(words.map((each) => Buffer.from(`${each}`, 'latin1'))),
    );
    client.send(Buffer.concat(encoded));
    return client.replies(commands.length);
  };
  const read = async (type: CollectionType, key: string) => (await run([COMMANDS[type].read(key)]))[0]!;
  const hasStreamCounters = !/redis_version:6/.test(`${wordsOf(await client.command('INFO', 'server'))}`);
  const build = async (value: AnyValue, features = { hasStreamCounters }) => {
    const commands = [...commandsToBuild(COPY, value, features)];
    const refusal = (await run([['DEL', COPY], ...commands])).find(({ kind }) => kind === 'error');
    if (refusal !== undefined) throw new Error(`${wordsOf(refusal)}`);
    return commands;
  };
  const requireCopy = async (type: CollectionType, original: Reply) => {
    const [found, wanted] = [await read(type, COPY), original].map((each) =>
      JSON.stringify(normalized(type, each)),
    );
    if (found !== wanted) throw new Error(`the copy is\n${found}\nand the original\n${wanted}`);
  };

  for (const type of Object.keys(STEPS) as CollectionType[])
    await t.test(`a random ${type}`, async (t) => {
      const steps = fc.array(STEPS[type], { minLength: 1, maxLength: 50, size: 'max' });
      const property = fc.property(steps, async (commands) => {
        // The server refuses many of the commands on a stream.
        await run([['DEL', KEY], ...commands]);
        const original = await read(type, KEY);
        fc.pre(original.kind !== 'error' && !hasDeletedIdAboveLast(wordsOf(original)));
        await build(converted(type, original));
        await requireCopy(type, original);
      });
      await t.resolves(fc.assert(property, { numRuns: type === 'stream' ? 300 : 30 }));
    });

  await t.test('a string takes one command', async (t) => {
    t.strictSame(await build(Uint8Array.of(0xff, 0)), [['SET', COPY, '\xff\0']]);
  });

  await t.test('a command is limited in elements and in bytes', async (t) => {
    const list = new ListEditor();
    for (const length of [200_000, 60_000, 60_000, 60_000, ...Array<number>(1500).fill(1)])
      list.insert(list.size, 'x'.repeat(length));
    const counts = (await build(list.seal()!)).map(({ length }) => length - 2);
    t.strictSame(counts, [1, 2, 1000, 501]);
  });

  await t.test('a spooled stream, whose pending entries are claimed in runs', async (t) => {
    await run([
      ['DEL', KEY],
      ...Array.from({ length: 2500 }, (_, i) => ['XADD', KEY, i + 1, 'a', 'x'.repeat(200)]),
      ['XGROUP', 'CREATE', KEY, 'g', 0],
      [
        'XCLAIM',
        KEY,
        'g',
        'c',
        0,
        ...Array.from({ length: 2400 }, (_, i) => i + 1),
        'TIME',
        5,
        'FORCE',
        'JUSTID',
      ],
      ['XTRIM', KEY, 'MAXLEN', 2000],
    ]);
    const [original, sorter] = [await read('stream', KEY), new CollectionSorter('stream')];
    t.teardown(() => sorter.close());
    sorter.add(converted('stream', original));
    const spooled = await sorter.finish(async () => {});
    t.teardown(() => closeValue(spooled));
    t.equal((await build(spooled)).filter(([name]) => name === 'XCLAIM').length, 3);
    await t.resolves(requireCopy('stream', original));
  });

  await t.test('a server without counters is sent none', async (t) => {
    await run([
      ['DEL', KEY],
      ['XGROUP', 'CREATE', KEY, 'g', 0, 'MKSTREAM'],
      ['XADD', KEY, 1, 'a', 1],
      ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', KEY, '>'],
    ]);
    const commands = await build(converted('stream', await read('stream', KEY)), {
      hasStreamCounters: false,
    });
    t.notMatch(commands.join(), /ENTRIESADDED|MAXDELETEDID|ENTRIESREAD/);
  });

  if (hasStreamCounters)
    await t.test('a deleted id above the last one is lowered to it', async (t) => {
      const state = encodeState({ lastId: parseId('3')!, maxDeletedId: parseId('9')!, entriesAdded: 2 });
      await build(new FragmentBuilder().addAll(SECTION.state, state).complete());
      t.matchStrict(
        wordsOf(await read('stream', COPY)).join(' '),
        /id 3-0 max-deleted-entry-id 3-0 entries-added 2 /,
      );
    });
});

function hasDeletedIdAboveLast(words: readonly string[]): boolean {
  if (!words.includes('max-deleted-entry-id')) return false;
  const idAfter = (name: string) => parseId(words[words.indexOf(name) + 1]!)!;
  return idAfter('max-deleted-entry-id') > idAfter('last-generated-id');
}
