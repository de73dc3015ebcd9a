/** Seeded data for a real server, in every encoding that it has, and a reader of it that works on Redis 5 and on a node. */
import { createHash } from 'node:crypto';
import { SeededRandom } from '../../../../src/base/seeded-random.ts';
import { RespClient, type Word } from '../../../clients/resp-client.ts';
import { type Command, wordsOf } from '../rig.ts';

/** Small collections then have the encodings of large ones. */
export const SMALL_ENCODINGS = [
  ...['hash-max-ziplist-entries', 'zset-max-ziplist-entries', 'set-max-intset-entries'],
  ...['list-max-ziplist-size', 'stream-node-max-entries'],
].flatMap((name) => [`--${name}`, '8']);

export const LIBRARY = "#!lua name=sample\nredis.register_function('answer', function() return 42 end)";
const DATABASES = [0, 3];
const HOUR_MS = 3_600_000;
const FUTURE_MS = Date.UTC(2100, 0);
const SCORES = ['inf', '-inf', 0, -3, 0.1, 1e300, 5e-300, 2 ** 53];
const BITS = [3, 7, 12, 15, 23, 31, 62, 63];

/** Fills the server. It skips the commands that the server is too old for. */
export async function fill(address: string, seed: number, sizes: readonly number[]): Promise<void> {
  const client = await RespClient.connect(address);
  const random = new SeededRandom(seed);
  for (const command of [
    ...sizes.flatMap((size, i) => commandsOf(random, i, size)),
    ['FUNCTION', 'LOAD', LIBRARY],
  ]) {
    const reply = await client.command(...command);
    if (reply.kind === 'error' && !/unknown (sub)?command/i.test(reply.text)) throw new Error(reply.text);
  }
  client.close();
}

function commandsOf(random: SeededRandom, index: number, size: number): Command[] {
  const pick = <T>(items: readonly T[]) => items[random.below(items.length)]!;
  const integer = () => `${BigInt.asIntN(pick(BITS) + 1, BigInt(random.u32()) * 0x9e3779b97f4a7c15n)}`;
  const bytes = () => Buffer.from(Array.from({ length: random.below(9) }, () => random.below(256)));
  const long = () => 'ab'.repeat(pick([20, 70, 2100, 8200]) >> (size > 100 ? 5 : 0));
  const word = (): Word =>
    pick(size > 4 ? [integer, integer, bytes, bytes, bytes, long] : [integer, bytes])();
  const many = (item: (i: number) => Word[]) => Array.from({ length: size }, (_, i) => item(i)).flat();
  const future = () => FUTURE_MS + random.below(1000) * HOUR_MS;
  const [stream, timed] = [`stream:${index}`, `timed:${index}`];
  const entry = (i: number): Command => {
    const fields = i % 3 === 2 ? [word(), word(), 'more', word()] : ['field', word()];
    return ['XADD', stream, i % 2 === 0 ? `${i + 1}-${2n ** 64n - 1n}` : `${i + 1}-0`, ...fields];
  };
  return [
    ['SELECT', DATABASES[index % 2]!],
    ...[integer, bytes, long].map((value, i): Command => ['SET', `string:${index}:${i}`, value()]),
    ['SET', integer(), word()],
    ['RPUSH', `list:${index}`, ...many(() => [word()])],
    ['SADD', `set:${index}`, ...many(() => [word()])],
    ['SADD', `integers:${index}`, ...many(() => [integer()])],
    ['ZADD', `zset:${index}`, ...many(() => [pick(SCORES), word()])],
    ['HSET', `hash:${index}`, ...many(() => [word(), word()])],
    ['HSET', timed, ...many((i) => [`f${i}`, word()])],
    ['HPEXPIREAT', timed, future(), 'FIELDS', 1, 'f0'],
    ['HPEXPIREAT', timed, future(), 'FIELDS', 1, 'f2'],
    ['PEXPIREAT', `list:${index}`, future()],
    ...Array.from({ length: Math.min(size, 40) }, (_, i) => entry(i)),
    // Servers differ in how a listpack ends an item of this size.
    ['XADD', stream, '100-0', 'field', 'x'.repeat(16_378)],
    ['XGROUP', 'CREATE', stream, 'idle', '$'],
    ['XGROUP', 'CREATE', stream, 'busy', 0],
    ...['zoe', 'ada', 'zoe'].map((name) => [
      'XREADGROUP',
      'GROUP',
      'busy',
      name,
      'COUNT',
      2,
      'STREAMS',
      stream,
      '>',
    ]),
    ['XCLAIM', stream, 'busy', 'bob', 0, '4-0', 'RETRYCOUNT', 70_000],
    ['XDEL', stream, '2-0'],
    ['XGROUP', 'CREATE', `empty:${index}`, 'group', '$', 'MKSTREAM'],
  ];
}

/** A digest of the type, contents and expiry of each key, by `database/key`. */
export async function digests(address: string): Promise<Record<string, string>> {
  const client = await RespClient.connect(address);
  const found: Record<string, string> = {};
  for (const database of DATABASES) {
    await client.command('SELECT', database);
    for (const key of wordsOf(await client.command('KEYS', '*')).sort()) {
      const [type] = wordsOf(await client.command('TYPE', key));
      const ttlMs = Number(wordsOf(await client.command('PTTL', key)));
      const expiry = ttlMs < 0 ? ttlMs : Math.round((Date.now() + ttlMs) / HOUR_MS);
      const text = JSON.stringify([type, expiry, await contentsOf(client, key, type!)]);
      found[`${database}/${key}`] = createHash('sha256').update(text).digest('hex').slice(0, 12);
    }
  }
  client.close();
  return found;
}

async function contentsOf(client: RespClient, key: string, type: string): Promise<unknown> {
  const ask = async (...command: Word[]) => wordsOf(await client.command(...command));
  if (type === 'string') return ask('GET', key);
  if (type === 'list') return ask('LRANGE', key, 0, -1);
  if (type === 'set') return (await ask('SMEMBERS', key)).sort();
  if (type === 'zset') {
    // Servers print the same score with different numbers of digits.
    const words = await ask('ZRANGE', key, 0, -1, 'WITHSCORES');
    return words.map((word, i) => (i % 2 === 0 || /inf/.test(word) ? word : Number(word)));
  }
  if (type === 'hash') {
    const words = await ask('HGETALL', key);
    const deadlines = await client.command('HPEXPIRETIME', key, 'FIELDS', 3, 'f0', 'f1', 'f2');
    const pairs = words.flatMap((word, i) => (i % 2 === 0 ? JSON.stringify([word, words[i + 1]]) : []));
    return [pairs.sort(), wordsOf(deadlines).filter((deadline) => Number(deadline) > 0)];
  }
  const groups = (await fieldsOf(client, ['XINFO', 'GROUPS', key])).filter((row) =>
    /^(name|consumers|pending|last-delivered-id) /.test(row),
  );
  // The third word of a pending entry is its idle time.
  const pending = key.startsWith('stream') ? await ask('XPENDING', key, 'busy', '-', '+', 100) : [];
  return [await ask('XRANGE', key, '-', '+'), groups, pending.filter((_, i) => i % 4 !== 2)];
}

async function fieldsOf(client: RespClient, command: Command): Promise<string[]> {
  const reply = await client.command(...command);
  const items = ('items' in reply ? reply.items : []).flatMap((row) => ('items' in row ? row.items : []));
  return items.flatMap((name, i) => {
    const value = items[i + 1];
    return i % 2 === 0 && value?.kind !== 'null' ? [name, value].flatMap(wordsOf).join(' ') : [];
  });
}
