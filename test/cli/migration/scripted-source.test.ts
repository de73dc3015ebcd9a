/** Imports, mostly dry runs without a cluster, from sources that behave as the installed Redis cannot be made to. */
import t from 'tap';
import { startNode } from '../../../cli/embed.ts';
import { definite } from '../../../src/base/errors.ts';
import { FakeRedis } from '../fake-redis.ts';
import { kvcli as onVirtualClock } from '../kvcli-run.ts';
import { kvcli, send, wordsOf } from './rig.ts';

type Replies = Readonly<Record<string, string | null | string[]>>;

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const array = (...items: string[]) => `*${items.length}\r\n${items.join('')}`;
const scanOf = (cursor: string, ...keys: string[]) => array(bulk(cursor), array(...keys.map(bulk)));

const HASH = {
  SCAN: scanOf('0', 'k'),
  TYPE: '+hash\r\n',
  HLEN: ':2\r\n',
  PTTL: ':-1\r\n',
  HPTTL: "-ERR wrong number of arguments for 'hpttl' command\r\n",
};

/** A reply is chosen by the command's first two words, or else its name. A list of replies is used up in order. */
function scripted(replies: Replies): FakeRedis {
  return new FakeRedis(([name = '', ...args]) => {
    const reply = [replies[`${name} ${args[0]}`], replies[name]].find((each) => each !== undefined);
    if (reply === undefined) return `-ERR unknown command '${name}', with args beginning with: ${args}\r\n`;
    return Array.isArray(reply) ? reply.shift()! : reply;
  });
}

async function dryRun(replies: Replies, url = 'redis://source/0', ...args: string[]) {
  const source = scripted(replies);
  const connect = () => Promise.reject(definite('CONNECT_FAILED', 'refused'));
  const run = await kvcli('node:1', ['import', url, '--dry-run', '--json', ...args], {
    network: () => source,
    connect,
  });
  return { ...run, source };
}

t.test('module types and fields that expire too late are listed', async (t) => {
  const replies = {
    SCAN: scanOf('0', 'document', 'plain', 'volatile'),
    'TYPE document': '+ReJSON-RL\r\n',
    TYPE: '+hash\r\n',
    HLEN: ':1\r\n',
    MEMORY: ':100\r\n',
    PTTL: ':-1\r\n',
    HGETALL: array(bulk('f'), bulk('v')),
    'HPEXPIRETIME plain': array(':-1\r\n'),
    // The field is gone at first, so it may have had a TTL.
    'HPEXPIRETIME volatile': [array(':-2\r\n'), array(':9223372036854775807\r\n')],
    HPTTL: "-ERR wrong number of arguments for 'hpttl' command\r\n",
  };
  const { exitCode, json } = await dryRun(replies);
  const failures = json().failures.map(({ key, reason }) => `${key} ${reason}`);
  t.strictSame([exitCode, json().storable, failures], [1, 1, ['volatile expiry', 'document type']]);
  t.matchStrict(String(json().warnings), /cannot connect to the cluster .* default limits/);
  t.matchStrict(json().failures[0]!.message, /a field expires after/);
  t.equal((await dryRun(replies, undefined, '--drop-field-ttls')).json().storable, 2);
});

t.test('a hash is listed if the name of a field is too long for a TTL', async (t) => {
  const { exitCode, json } = await dryRun({
    ...HASH,
    MEMORY: ':100\r\n',
    HGETALL: array(bulk('f'.repeat(65_537)), bulk('v')),
    HPEXPIRETIME: array(`:${4e12}\r\n`),
  });
  t.strictSame([exitCode, json().failures.map(({ reason }) => reason)], [1, ['size']]);
});

t.test('a hash that loses a field during its read is read again, unless its fields expire', async (t) => {
  for (const [deadline, reads] of [
    [-1, 2],
    [4e12, 1],
  ]) {
    const { json, source } = await dryRun({
      ...HASH,
      MEMORY: ':100\r\n',
      HGETALL: array(...['a', '1', 'b', '2'].map(bulk)),
      HPEXPIRETIME: [-2, -1].map((first) => array(`:${first}\r\n`, `:${deadline}\r\n`)),
    });
    t.strictSame(
      [json().storable, source.commands.filter(([name]) => name === 'HGETALL').length],
      [1, reads],
    );
  }
});

t.test('a scan of expiring fields needs no intact WATCH if the run follows', async (t) => {
  for (const [deadline, args, scans] of [
    [4e12, ['--follow'], 1],
    [4e12, [], 2],
    [-1, ['--follow'], 2],
  ] as const) {
    const { json, source } = await dryRun(
      {
        ...HASH,
        ...Object.fromEntries(['WATCH', 'MULTI', 'HELLO', 'CLIENT'].map((name) => [name, '+OK\r\n'])),
        // The source has no room for the whole reply.
        INFO: bulk('# Commandstats\nmaxmemory:1\nmaxmemory_policy:allkeys-lru\nevicted_keys:0'),
        MEMORY: ':100000\r\n',
        HSCAN: scanOf('0', 'f', 'v'.repeat(20_000)),
        HPEXPIRETIME: array(`:${deadline}\r\n`),
        EXEC: [array(), '*-1\r\n', array(':-1\r\n')],
      },
      undefined,
      ...args,
    );
    t.strictSame([json().storable, source.commands.filter(([name]) => name === 'HSCAN').length], [1, scans]);
  }
});

t.test('a small hash keeps its order if the source has no room for a whole reply', async (t) => {
  const node = await startNode();
  t.teardown(() => node.close());
  const source = scripted({
    ...HASH,
    ...Object.fromEntries(['WATCH', 'MULTI', 'HELLO', 'CLIENT'].map((name) => [name, '+OK\r\n'])),
    INFO: bulk('# Commandstats\nmaxmemory:1\nmaxmemory_policy:allkeys-lru\nevicted_keys:0'),
    MEMORY: ':100000\r\n',
    HSCAN: scanOf('0', 'b', '1', 'a', '2'),
    HPEXPIRETIME: array(':-1\r\n', ':-1\r\n'),
    EXEC: [array(), array(':-1\r\n')],
  });
  await kvcli(node.address, ['import', 'redis://source/0'], { network: () => source });
  t.strictSame(wordsOf((await send(node.address, [['HKEYS', 'k']]))[0]), ['b', 'a']);
  t.ok(source.commands.some(([name]) => name === 'HSCAN'));
});

t.test('without MULTI, a key is read again if its TTL changes meanwhile', async (t) => {
  const { json, source } = await dryRun({
    SCAN: scanOf('0', 'k', 'deleted'),
    'TYPE deleted': '+none\r\n',
    TYPE: '+string\r\n',
    STRLEN: ':1\r\n',
    GET: bulk('v'),
    PTTL: [-1, 9000, 9000, 99_000, 900_000, 100, 100, 99].map((ttlMs) => `:${ttlMs}\r\n`),
  });
  const reads = source.commands.filter(([name]) => name === 'GET').length;
  t.strictSame([reads, json().storable, json().expired], [4, 1, 1]);
});

t.test('a source that fails during the scan leaves the run incomplete', async (t) => {
  const endings = [
    [null, /closed the connection/],
    ['-LOADING Redis is loading\r\n', /LOADING/],
    ['HTTP/1.1 400', /malformed/],
  ] as const;
  for (const [reply, message] of endings) {
    const { exitCode, json, source } = await dryRun({ 'SCAN 0': scanOf('7'), 'SCAN 7': reply });
    t.matchStrict(String(json().stopped), message);
    t.strictSame([exitCode, source.open], [2, 0]);
  }
});

t.test('a database that cannot be selected is never read in the place of another', async (t) => {
  const source = { SCAN: scanOf('0', 'k'), INFO: bulk('# Keyspace\r\ndb3:keys=1\r\n') };
  for (const replies of [source, { ...source, 'SELECT 0': '+OK\r\n' }]) {
    const { exitCode, notes } = await dryRun(replies, 'redis://source');
    t.matchStrict(`${exitCode} ${notes}`, /^2 .*refused SELECT 3/);
  }
});

t.test(
  'a value that changes between its pieces is read whole unless that risks the first eviction',
  async (t) => {
    for (const [info, expected] of [
      ['evicted_keys:0', [2, 0]],
      ['evicted_keys:7', [0, 1]],
      ['evicted_keys:0\nrole:slave', [0, 1]],
      ['evicted_keys:0\nused_memory:2000000', [2, 0]],
      ['evicted_keys:0\nused_memory:1000000', [0, 1]],
    ] as const) {
      const { exitCode, source } = await dryRun({
        INFO: bulk(`maxmemory:3000000\nmaxmemory_policy:allkeys-lru\n${info}`),
        SCAN: scanOf('0', 'k'),
        TYPE: '+string\r\n',
        STRLEN: ':500000\r\n',
        GETRANGE: bulk('torn'),
        ...Object.fromEntries(['WATCH', 'MULTI', 'GET', 'PTTL'].map((name) => [name, '+OK\r\n'])),
        EXEC: [array(), ...Array(expected[0] === 2 ? 10 : 1).fill('*-1\r\n'), array(bulk('v'), ':-1\r\n')],
      });
      t.strictSame(
        [exitCode, source.commands.filter(([name]) => name === 'GET').length],
        expected,
        JSON.stringify(info),
      );
    }
  },
);

t.test('a node that could not count its keys is not taken for empty', async (t) => {
  const replies = {
    INFO: bulk('server_name:quoral\r\n# Keyspace\r\n'),
    SCAN: scanOf('0', 'k'),
    TYPE: '+none\r\n',
    SELECT: '+OK\r\n',
    'SELECT 2': '-ERR DB index is out of range\r\n',
  };
  t.equal((await dryRun(replies, 'redis://source')).json().keys, 2);
});

t.test('a replica whose primary is silent gets a warning before its link times out', async (t) => {
  const INFO = bulk('master_link_status:up\r\nmaster_last_io_seconds_ago:40\r\n');
  const { json } = await dryRun({ INFO, SCAN: scanOf('0') });
  t.matchStrict(String(json().warnings), /not heard from its primary for 40 s/);
});

t.test('a reply that quotes the password is not shown', async (t) => {
  const { notes } = await dryRun({ AUTH: '-ERR no user has hunter2\r\n' }, 'redis://:hunter2@source');
  t.strictSame([/refused the login/.test(notes), notes.includes('hunter2')], [true, false]);
});

t.test('a silent source and misplaced options are refused', async (t) => {
  const rows: [args: string[], message: RegExp][] = [
    [['redis://source'], /source:6379 did not reply for 30/],
    [['redis://source', '--format', 'csv'], /--format applies to files/],
    [['redis://source', '--no-quotes'], /--no-quotes applies to files/],
    [['redis://source', '--dry-run', '--verify'], /mutually exclusive/],
    [['redis://source', '--source-tls-key', 'k'], /--source-tls-cert and --source-tls-key/],
    [['-', '--follow'], /--follow applies to a redis:\/\/ source/],
    [['-', '--dry-run'], /--dry-run applies to data from Redis, but standard input is not an RDB file/],
  ];
  for (const [args, message] of rows) {
    const { exitCode, output } = await onVirtualClock(['import', ...args], {
      network: new FakeRedis(() => ''),
    });
    t.matchStrict(`${exitCode} ${output.notes}`, new RegExp(`^2 .*${message.source}`));
  }
});

t.test('a stream of Redis 6 has no counters, and one that vanishes is no failure', async (t) => {
  const map = (fields: Record<string, string>) =>
    array(...Object.entries(fields).flatMap(([name, value]) => [bulk(name), value]));
  const group = map({
    name: bulk('g'),
    'last-delivered-id': bulk('0-0'),
    'pel-count': ':0\r\n',
    pending: array(),
    consumers: array(),
  });
  const info = map({
    length: ':0\r\n',
    'last-generated-id': bulk('1-0'),
    entries: array(),
    groups: array(group),
  });
  const common = { SCAN: scanOf('0', 's'), XLEN: ':0\r\n', PTTL: ':-1\r\n' };
  t.hasStrict((await dryRun({ ...common, TYPE: '+stream\r\n', XINFO: info })).json(), { storable: 1 });
  const vanished = await dryRun({
    ...common,
    TYPE: ['+stream\r\n', '+none\r\n'],
    XINFO: '-ERR no such key\r\n',
  });
  t.hasStrict(vanished.json(), { expired: 1, failed: 0 });
});
