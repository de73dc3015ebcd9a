/** The library's hash operations and `command`, on real nodes on a virtual clock. */

import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import type { CommandArgument, CommandArguments, Transaction } from '../../src/client/index.ts';
import { OTHER_COMMANDS, READ_COMMANDS, SEVERAL_KEYS } from '../../src/client/requests/command-table.ts';
import { isOneOperation, isOnKeys } from '../../src/gateway/redis/catalog/command.ts';
import { COMMANDS } from '../../src/gateway/redis/commands/all.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import type { Connection, Network } from '../../src/ports/network.ts';
import { AccessRig } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const see = (promise: Promise<unknown>) => outcome(cluster, promise);
const BINARY = Uint8Array.of(0xff, 0);

t.test("the library's table agrees with the definitions of the commands", async (t) => {
  const remedy = 'if not, run npm run generate';
  const commands = [...COLLECTION_COMMANDS.values()];
  t.strictSame(
    READ_COMMANDS,
    new Set(commands.filter(({ access }) => access === 'read').map(({ name }) => name)),
    remedy,
  );
  const several = commands.flatMap(({ name, keys }) => (keys === undefined ? [] : [[name, keys] as const]));
  t.strictSame(Object.fromEntries(SEVERAL_KEYS), Object.fromEntries(several), remedy);
  for (const command of COMMANDS.all()) {
    if (!isOnKeys(command) || COLLECTION_COMMANDS.has(command.fullName)) continue;
    const { first = 1, last, step = 1, countAt, use } = OTHER_COMMANDS.get(command.fullName.split('|')[0]!)!;
    const { keys, flags } = command;
    t.strictSame(
      [first, last, step, countAt, use === 'read', use === 'change'],
      [
        keys!.first,
        keys!.last,
        keys!.step,
        keys!.countAt,
        flags.includes('readonly'),
        isOneOperation(command),
      ],
      `${command.fullName}; ${remedy}`,
    );
  }
});

t.test('concurrent reads of one hash share quorum reads, and each gets its own reply or error', async (t) => {
  const single = await Cluster.formed({ nodes: ['a'] });
  const client = await connected(single);
  const fields = Array.from({ length: 200 }, (_, i) => `f${i}`);
  await single.until(client.hashSet('h', new Map(fields.map((field) => [field, field]))));
  const before = (await single.requests('a')).reads!;
  const reads = fields.map((field) => client.hashGet('h', field));
  const wrong = client.command('LLEN', 'h').catch(({ code }) => code);
  t.strictSame(await single.until(Promise.all([...reads, wrong])), [...fields, 'WRONG_TYPE']);
  const count = (await single.requests('a')).reads! - before;
  t.ok(count < 20, `${count} quorum reads`);
});

t.test('hash operations on text', async (t) => {
  t.strictSame(await see(kv.hashGetAll('u')), {});
  t.equal(await see(kv.hashSet('u', 'name', 'Zoë')), 1);
  t.equal(await see(kv.hashSet('u', { name: 'Ada', visits: 1 }, { timeoutMs: 500 })), 1);
  t.equal(await see(kv.hashSet('u', new Map([['__proto__', 'x']]))), 1);
  t.equal(JSON.stringify(await see(kv.hashGetAll('u'))), '{"__proto__":"x","name":"Ada","visits":"1"}');
  t.strictSame(
    [await see(kv.hashGet('u', 'name', { r: 1 })), await see(kv.hashGet('u', 'no'))],
    ['Ada', null],
  );
  t.strictSame(await see(kv.hashGetMany('u', ['no', 'name'])), [null, 'Ada']);
  t.strictSame([await see(kv.hashExists('u', 'name')), await see(kv.hashExists('u', 'no'))], [true, false]);
  t.equal(await see(kv.hashLength('u')), 3);
  t.strictSame(
    await see(Promise.all([kv.hashSet('u', {}), kv.hashDelete('u', []), kv.hashGetMany('u', [])])),
    [0, 0, []],
  );
  t.equal(await see(kv.hashDelete('u', 'name')), 1);
  t.equal(await see(kv.hashDelete('u', new Set(['name', 'visits', '__proto__']))), 2);
  t.equal(await see(kv.exists('u')), false);
});

t.test('hash operations on bytes', async (t) => {
  await see(kv.hashSet('b', [[BINARY, BINARY]]));
  t.strictSame(await see(kv.hashGetBuffer('b', BINARY)), BINARY);
  t.strictSame(await see(kv.hashGetManyBuffers('b', [BINARY, 'no'])), [BINARY, null]);
  t.strictSame(await see(kv.hashGetAllBuffers('b')), [[BINARY, BINARY]]);
});

t.test('hashIncrement returns a number, and needs a bigint beyond the safe range', async (t) => {
  t.equal(await see(kv.hashIncrement('n', 'f')), 1);
  t.equal(await see(kv.hashIncrement('n', 'f', 1n)), 2n);
  t.matchStrict(
    await see(kv.hashIncrement('n', 'f', Number.MAX_SAFE_INTEGER)),
    /^TOO_LARGE\?: .*9007199254740993/,
  );
  t.equal(await see(kv.command('HINCRBY', 'n', 'f', 2)), 9007199254740995n);
});

t.test('replies become JavaScript values', async (t) => {
  const steps: [command: [string, ...(CommandArgument | { r: number })[]], reply: unknown][] = [
    [['ZADD', 'z', 1.5, 'a', Number.NEGATIVE_INFINITY, 'b', 7n, 'c'], 3],
    [['zscore', 'z', 'b', { r: 1 }], Number.NEGATIVE_INFINITY],
    [['ZRANGE', 'z', 1, 1, 'WITHSCORES'], [['a', 1.5]]],
    [['ZRANK', 'z', 'no'], null],
    [['SADD', 's', 'a', 'x'], 2],
    [
      ['SMEMBERS', 's'],
      ['a', 'x'],
    ],
    [['ZINTERSTORE', 'both', 2, 'z', 's'], 1],
    [
      ['ZMPOP', 2, 'none', 'both', 'MIN'],
      ['both', [['a', 2.5]]],
    ],
    [['RPUSH', 'l', 'one', 'two'], 2],
    [['LSET', 'l', 0, 'first'], 'OK'],
    [['LMOVE', 'l', 'm', 'LEFT', 'LEFT'], 'first'],
    [['LMPOP', 1, 'none', 'LEFT'], null],
  ];
  for (const [[name, ...args], reply] of steps)
    t.strictSame(await see(kv.command(name, ...(args as CommandArguments))), reply, name);
  t.strictSame(await see(kv.commandBuffer('LMPOP', 1, 'l', 'LEFT')), [toBytes('l'), [toBytes('two')]]);
});

const ON_KEYS: [[string, ...CommandArgument[]], unknown][] = [
  [['PFADD', 'hll', 'a', 'b'], 1],
  [['PFMERGE', 'merged', 'hll'], 'OK'],
  [['PFCOUNT', 'merged'], 2],
  [['SETBIT', 'bits', 7, 1], 0],
  [['BITOP', 'OR', 'or', 'bits'], 1],
  [['MSET', 'x', '1.5', 'y', '2'], 'OK'],
  [['INCRBYFLOAT', 'x', 0.25], '1.75'],
  [['GETEX', 'x', 'EXAT', 4e9], '1.75'],
  [['RENAME', 'x', 'renamed'], 'OK'],
  [['COPY', 'renamed', 'copied'], 1],
  [['EXPIRETIME', 'copied'], 4e9],
  [['SET', 'y', '3'], 'OK'],
  [['OBJECT', 'ENCODING', 'y'], 'int'],
  [
    ['MGET', 'x', 'y', 'copied'],
    [null, '3', '1.75'],
  ],
  [['DEL', 'hll', 'merged', 'bits', 'or', 'renamed', 'copied', 'y'], 7],
];

t.test(
  'every kind of command on keys works in the database of the client, and in a transaction',
  async (t) => {
    const inOne = await connected(cluster, 'in-one', { db: 1 });
    await see(kv.set('x', 'of database 0'));
    const replies = ON_KEYS.map(([, reply]) => reply);
    const runAll = async (target: Pick<Transaction, 'command'>) => {
      const seen = [];
      for (const [[name, ...args]] of ON_KEYS) seen.push(await target.command(name, ...args));
      return seen;
    };
    t.strictSame(await see(runAll(inOne)), replies);
    t.strictSame(await see(inOne.transaction(runAll)), replies);
    t.equal(await see(kv.get('x')), 'of database 0');
    const renamed = inOne.transaction(async (tx) => {
      tx.set('buffered', 'v');
      tx.command('RENAME', 'buffered', 'final');
      return [...(await tx.getMany(['buffered', 'final'])), await tx.count({ prefix: 'fin' })];
    });
    t.strictSame([await see(renamed), await see(inOne.get('final'))], [[null, 'v', 1], 'v']);

    const redis = await RespClient.connect(cluster, 'a');
    const body = "redis.call('SET', keys[1], args[1]) return args[2] and redis.error_reply(args[2]) or 1";
    await redis.run(
      'FUNCTION',
      'LOAD',
      `#!lua name=lib\nredis.register_function('put', function(keys, args) ${body} end)`,
    );
    t.equal(await see(inOne.command('FCALL', 'put', 1, 'f', 'first')), 1);
    t.matchStrict(
      await see(inOne.command('FCALL', 'put', 1, 'f', 'second', 'BUSY no')),
      /^SCRIPT_FAILED\?: BUSY no/,
    );
    t.strictSame([await see(inOne.get('f')), await see(kv.exists('f'))], ['second', false]);

    for (const [name, ...args] of [
      ['FCALL', 'put', 1, 'f', 'v'],
      ['MOVE', 'f', 2],
      ['COPY', 'f', 'g', 'DB', 2],
      ['SORT', 'l', 'STORE', 'g'],
      ['SORT_RO', 'l', 'BY', 'w*'],
    ] as const)
      t.matchStrict(
        await see(kv.transaction((tx) => tx.command(name, ...args))),
        /^BAD_REQUEST: .*cannot track/,
        name,
      );
  },
);

t.test('a failed step cancels its transaction, and the error names its key', async (t) => {
  await see(kv.set('word', 'v'));
  for (const [step, error] of [
    [
      (tx) => tx.increment('word', 1, { ttlMs: 1000 }),
      /^BAD_REQUEST: INCREMENT "word": value is not an integer/,
    ],
    [
      (tx) => tx.command('RENAME', 'absent', 'b'),
      /^BAD_REQUEST: RENAME "absent": no such key; nothing was written/,
    ],
  ] as [(tx: Transaction) => unknown, RegExp][]) {
    const failing = kv.transaction((tx) => {
      tx.increment('beside');
      step(tx);
    });
    t.matchStrict(await see(failing), error);
  }
  t.equal(await see(kv.exists('beside')), false);
});

t.test('the TTL of an increment applies only to a key that has none', async (t) => {
  const hit = () => see(kv.increment('calls', 1, { ttlMs: 1000 }));
  const hitInTransaction = () => see(kv.transaction((tx) => tx.increment('calls', 1, { ttlMs: 1000 })));
  for (const [first, second] of [
    [hit, hitInTransaction],
    [hitInTransaction, hit],
  ] as const) {
    t.equal(await first(), 1);
    await cluster.run(600);
    t.equal(await second(), 2);
    await cluster.run(600);
    t.equal(await see(kv.get('calls')), null);
  }
  await see(kv.set('calls', '7'));
  t.equal(await hit(), 8);
  t.ok(((await see(kv.ttl('calls'))) as number) <= 1000);
});

t.test('an increment with a TTL is refused while a member may run the previous release', async (t) => {
  const held = await Cluster.formed({ nodes: ['a'], options: { holdFeatureLevel: true } });
  const client = await connected(held);
  for (const call of [
    () => client.increment('k', 1, { ttlMs: 1000 }),
    () => client.transaction((tx) => void tx.increment('k', 1, { ttlMs: 1000 })),
  ])
    t.matchStrict(await outcome(held, call()), /^BAD_REQUEST: .*needs feature level 12/);
  t.equal(await outcome(held, client.exists('k')), false);
});

t.test("a command needs its user's permission for its name and its keys", async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const single = rig.cluster;
  await rig.setUser('app', 'on >secret ~app:* +@all -setbit -pexpireat');
  const client = await connected(single, 'app', { username: 'app', password: 'secret' });
  t.equal(await outcome(single, client.command('PFADD', 'app:1', 'a')), 1);
  for (const call of [
    (on) => on.command('SETBIT', 'app:2', 1, 1),
    (on) => on.command('PFADD', 'other', 'a'),
    (on) => on.command('RENAME', 'app:1', 'other'),
    (on) => on.increment('app:2', 1, { ttlMs: 1000 }),
  ] as ((on: Pick<Transaction, 'command' | 'increment'>) => Promise<unknown>)[]) {
    t.matchStrict(await outcome(single, call(client)), /^PERMISSION_DENIED: /, String(call));
    t.matchStrict(
      await outcome(
        single,
        client.transaction((tx) => void call(tx)),
      ),
      /^PERMISSION_DENIED: /,
    );
  }
});

t.test('mistakes fail definitely, and name the cause', async (t) => {
  await see(kv.set('text', 'v'));
  const calls: [() => Promise<unknown>, RegExp][] = [
    [() => kv.hashGet('text', 'f'), /^WRONG_TYPE: .*\[HGET "text"\]$/],
    [() => kv.hashSet('text', 'f', 'v'), /^WRONG_TYPE: .*\[HSET "text"\]$/],
    [() => kv.command('SUNION', 'none', 'text'), /^WRONG_TYPE: /],
    [() => kv.command('MULTI'), /^BAD_REQUEST: "multi" is not a command on keys/],
    [() => kv.command('SELECT', 1), /^BAD_REQUEST: "select" is not a command on keys/],
    [
      () => kv.transaction((tx) => tx.command('SELECT', 1)),
      /^BAD_REQUEST: "select" is not a command on keys/,
    ],
    [() => kv.command('WATCH', 'k'), /^BAD_REQUEST: "watch" is not a command on keys/],
    [() => kv.command('SETBIT', 'k', 1), /^BAD_REQUEST: wrong number of arguments for 'setbit'/],
    [() => kv.command('SETBIT', 'k', 1, 2), /^BAD_REQUEST: bit is not an integer/],
    [() => kv.command('RENAME', 'k', 'other'), /^BAD_REQUEST: no such key \[RENAME "k"\]$/],
    [() => kv.command('PFADD', 'text', 'a'), /^WRONG_TYPE: /],
    [() => kv.command('FCALL', 'none', 0), /^BAD_REQUEST: Function not found/],
    [() => kv.command('EVAL_RO', "return { big_number = 'x' }", 0), /^SCRIPT_FAILED: .*reply is invalid/],
    [() => kv.command('ZADD k 1 a'), /^BAD_REQUEST: the name of a command must be one word/],
    [() => kv.command('SADD'), /^BAD_REQUEST: wrong number of arguments/],
    [() => kv.command('SADD', 'k'), /^BAD_REQUEST: wrong number of arguments/],
    [() => kv.command('SADD', '', 'a'), /^BAD_REQUEST: /],
    [() => kv.command('ZUNIONSTORE', 'k', 3, 'a'), /^BAD_REQUEST: syntax error/],
    [() => kv.command('ZADD', 'k', Number.NaN, 'a'), /^BAD_REQUEST: argument 2 .* not NaN/],
    [() => kv.command('RPUSH', 'k', 'a', new Date(0) as never), /^BAD_REQUEST: argument 3/],
    [() => kv.command('RPUSH', 'k', ['a'] as never), /^BAD_REQUEST: argument 2/],
    [() => kv.command('RPUSH', 'k', new Uint8Array(2 ** 24)), /^TOO_LARGE: the command/],
    [() => kv.hashDelete('k', 'f', { ttlMs: 1 } as never), /^BAD_REQUEST: unknown option "ttlMs"/],
    [() => kv.hashSet('k', ['ab', 'cd'] as never), /^BAD_REQUEST: expected a field/],
    [() => kv.hashSet('k', { f: undefined } as never), /^BAD_REQUEST: argument 3/],
    [() => kv.hashGetMany('k', 'field' as never), /^BAD_REQUEST: expected an array/],
  ];
  for (const [call, error] of calls) t.matchStrict(await see(call()), error, String(call));
  t.equal(await see(kv.exists('k')), false);
});

t.test('a reply that does not fit a frame fails, and the connection stays usable', async (t) => {
  await see(kv.hashSet('large', 'f', new Uint8Array(2 ** 20)));
  t.matchStrict(await see(kv.hashGetMany('large', Array(16).fill('f'))), /^TOO_LARGE: the reply exceeds/);
  t.equal(await see(kv.hashLength('large')), 1);
});

t.test("every key of a command is in the client's database", async (t) => {
  const other = await connected(cluster, 'other', { db: 3 });
  await see(Promise.all([kv.command('ZADD', 'd1', 1, 'zero'), other.command('ZADD', 'd1', 2, 'three')]));
  await see(other.setCollection('d2', { type: 'set', value: ['d1'] }));
  t.equal(await see(other.command('ZUNIONSTORE', 'd3', 2, 'd1', 'd2', 'WEIGHTS', 1, 5)), 2);
  t.strictSame(await see(other.command('ZMPOP', 2, 'none', 'd3', 'MIN')), ['d3', [['three', 2]]]);
  t.equal(await see(other.command('SMOVE', 'd2', 'd4', 'd1')), 1);
  t.strictSame(await see(other.command('SUNION', 'd2', 'd4')), ['d1']);
  t.strictSame(await see(other.command('ZRANGE', 'd1', 0, -1)), ['three']);
  const types = (client: typeof kv) => see(Promise.all(['d3', 'd4'].map((key) => client.type(key))));
  t.strictSame(
    [await types(other), await types(kv)],
    [
      ['zset', 'set'],
      [null, null],
    ],
  );
});

t.test('after a lost reply', async (t) => {
  const inner = cluster.network.host('lossy');
  let losesReply = false;
  const network: Network = Object.create(inner, {
    connect: {
      value: ((address, handler, onConnect, options) => {
        let connection: Connection;
        const onData = (bytes: Uint8Array): void => {
          if (losesReply) connection.destroy();
          else handler.onData(bytes);
          losesReply = false;
        };
        const lossy = { onData, onDrain: () => handler.onDrain(), onClose: () => handler.onClose() };
        const onOpen = (opened: Connection): void => {
          connection = opened;
          onConnect(opened);
        };
        inner.connect(address, lossy, onOpen, options);
      }) satisfies Network['connect'],
    },
  });
  const client = await connected(cluster, 'lossy', { network });
  const losing = async (key: string, call: () => Promise<unknown>) => {
    // Once its backoff has ended, a request opens the connection to the key's replica.
    await cluster.run(5000);
    await see(client.exists(key));
    await cluster.run(1000);
    losesReply = true;
    return see(call());
  };
  const withLoss = (name: string, key: string, ...args: string[]) =>
    losing(key, () => client.command(name, key, ...args));
  const expiring = () => client.hashSet('session', 'f', 'v', { ttlMs: 60_000 });
  t.equal(await losing('session', expiring), 1, 'a write with an expiry runs once');
  t.ok(Number.isFinite(await see(kv.ttl('session'))));
  t.equal(await withLoss('RPUSH', 'q', 'x'.repeat(2000), 'b', 'c', 'd'), 4, 'a write to one key runs once');
  t.equal(await withLoss('INCRBYFLOAT', 'float', '0.5'), '0.5', 'so does a write to a string');
  t.strictSame(await withLoss('MGET', 'float'), ['0.5']);
  t.matchStrict(await withLoss('RENAME', 'float', 'moved'), /^CONNECTION_LOST\?/);
  t.equal(await withLoss('LLEN', 'q'), 4, 'a read is repeated');
  t.equal(await withLoss('RPOP', 'q'), 'd', 'a small reply is recovered');
  t.matchStrict(await withLoss('LPOP', 'q'), /^QUORUM_CONTESTED\?/, 'a large reply is not');
  t.matchStrict(await withLoss('RPOPLPUSH', 'q', 'r'), /^CONNECTION_LOST\?/, 'a transaction is not repeated');
  t.strictSame(await see(kv.command('LRANGE', 'q', 0, -1)), ['b']);
});
