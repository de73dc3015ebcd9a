/** Hash fields that expire while a transaction is in flight, and the events of all expiries under a lock. */
import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import { pause } from '../../src/ports/pause.ts';
import { PageScope, PagesGone } from '../../src/replication/pages/page-scope.ts';
import { runConditional } from '../../src/service/programs/conditional-transaction.ts';
import { runPreview } from '../../src/service/programs/transaction-preview.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { show } from '../clients/resp-reply.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { RespClient } from '../support/resp-client.ts';
import { beforeLock, counting, numbered } from './large/rig.ts';
import { bytes, countersOn, sessionOn } from './rig.ts';

/** It outlasts the commands that prepare a transaction, which take 50 ms each. */
const TTL_MS = 300;
const PAGED_FIELDS = 100;
const COUNT_AND_WRITE = `redis.call('SET', KEYS[2], 'v') return redis.call('HLEN', KEYS[1])`;
/** Gives the fields deadlines that are ARGV[2] ms apart. */
const STAGGER = `for i = 1, ARGV[1] do redis.call('HSETEX', KEYS[1], 'PX', 20 + i * ARGV[2], 'FIELDS', 1, i, 'v') end`;

async function start(options: ClusterOptions['options'] = {}) {
  const cluster = await Cluster.formed({
    nodes: [...'abcd'],
    delayMs: [1, 1],
    options: { pageBytes: 256, ...options },
  });
  const connect = (node: string) => RespClient.connect(cluster, node);
  const [a, b, subscriber] = [await connect('a'), await connect('b'), await connect('c')];
  await subscriber.lines('CONFIG SET notify-keyspace-events KA', 'PSUBSCRIBE __keyspace@0__:hash*');
  const session = sessionOn(cluster, 'a');
  let count = 0;

  /** Node `a` is no replica of it, so it must load the pages. */
  async function newKey(): Promise<string> {
    const key = `hash${count++}`;
    const { owners } = await session.owners(bytes(key));
    return owners.some(({ name }) => name === 'a') ? newKey() : key;
  }

  return {
    cluster,
    a,
    b,
    connect,
    session,
    /** A hash with the lasting field `kept`, and `size` fields that expire together. */
    async hash(size = 1) {
      const key = await newKey();
      const pairs = numbered('f', size).join(' v ');
      await b.lines(`HSET ${key} kept v`, `HSETEX ${key} PX ${TTL_MS} FIELDS ${size} ${pairs} v`);
      return key;
    },
    /** A hash that loses a field during every round trip. */
    async draining() {
      const key = await newKey();
      await b.run('EVAL', STAGGER, '1', key, '200', '3');
      await cluster.run(20);
      return key;
    },
    /** The TTLs pass while the transaction holds all keys but `other`. */
    expireUnderLock(t: Parameters<typeof beforeLock>[0], meanwhile?: () => unknown): void {
      beforeLock(t, 'other', () => pause(cluster.clock, TTL_MS).then(meanwhile));
    },
    /** Those since the key got its TTLs. A read commits any expiry that is left. */
    async eventsOf(key: string) {
      await b.run('EXISTS', key);
      await cluster.run(50);
      const events = subscriber.replies.flatMap(
        (line) => new RegExp(`:${key}", "(\\w+)"`).exec(line)?.[1] ?? [],
      );
      return events.slice(events.indexOf('hexpire') + 1).join(' ');
    },
  };
}

const small = await start({ transactionLimits: { small: { keysMax: 4 } } });

for (const [kind, test, rigOf, padding] of [
  ['a small transaction', t.test.bind(t), () => small, []],
  ['a large transaction', t.test.bind(t), () => small, numbered('unused', 3)],
  ['a run on the worker', longTest, () => start({ workLimits: { loopSteps: 50_000 } }), []],
  [
    'a large transaction that drops values',
    longTest,
    () => start({ transactionLimits: { small: { keysMax: 2 }, large: { heldBytesMax: 0 } } }),
    ['unused'],
  ],
] as const)
  test(kind, async (t) => {
    const { cluster, a, b, hash, draining, expireUnderLock, eventsOf } = await rigOf();
    const work = kind.includes('worker') ? 'for i = 1, 50000 do end ' : '';
    const evaluate = (script: string, key: string) =>
      a.run('EVAL', work + script, `${2 + padding.length}`, key, 'other', ...padding);

    for (const size of [1, PAGED_FIELDS])
      await t.test(`finds none of ${size} fields that expire between its locks`, async (t) => {
        const key = await hash(size);
        const { longRuns } = countersOn(cluster, 'a');
        expireUnderLock(t);
        t.equal(await evaluate(`redis.call('HSET', KEYS[1], 'new', 'v') ${COUNT_AND_WRITE}`, key), ':2');
        t.equal(await eventsOf(key), 'hexpired hset');
        if (work !== '') t.ok(countersOn(cluster, 'a').longRuns > longRuns);
      });

    for (const [setUp, events] of [
      ['HDEL $ kept', 'hdel hexpired del'],
      [`PEXPIRE $ ${TTL_MS}`, 'expire expired'],
    ] as const)
      await t.test(`announces the end of the key once: ${events}`, async (t) => {
        const key = await hash();
        await b.lines(setUp.replace('$', key));
        expireUnderLock(t);
        t.equal(await evaluate(COUNT_AND_WRITE, key), ':0');
        t.equal(await eventsOf(key), events);
      });

    await t.test('fires a WATCH', async (t) => {
      const key = await hash();
      await a.lines(`WATCH ${key} other`, 'MULTI', ['DEL other', ...padding].join(' '));
      expireUnderLock(t);
      t.equal(await a.run('EXEC'), '*-1');
      t.equal(await eventsOf(key), 'hexpired');
    });

    await t.test('commits while fields keep expiring', async (t) => {
      const key = await draining();
      const counts = counting(t);
      t.matchStrict(await evaluate(COUNT_AND_WRITE, key), /^:[1-9]\d*$/);
      t.ok(counts.runs <= 2);
      await b.run('DEL', key);
    });
  });

const { cluster, a, b, connect, session, hash, draining, expireUnderLock, eventsOf } = small;
const countAndWrite = async (client: RespClient, key: string) =>
  show((await client.ask('EVAL', COUNT_AND_WRITE, '2', key, 'other'))!);

t.test('the participants of a shared attempt cause one event', async (t) => {
  const clients = [a, await connect('a'), await connect('a')];
  const key = await hash();
  const { attempts } = countersOn(cluster, 'a');
  expireUnderLock(t);
  t.strictSame(await cluster.until(Promise.all(clients.map((each) => countAndWrite(each, key)))), [
    ':1',
    ':1',
    ':1',
  ]);
  t.equal(countersOn(cluster, 'a').attempts, attempts + 1);
  t.equal(await eventsOf(key), 'hexpired');
});

t.test('an attempt that does not commit causes no event', async (t) => {
  const key = await hash();
  expireUnderLock(t);
  t.capture(Steps.prototype, 'commit', () => Promise.reject(definite('BUSY', 'refused')));
  t.matchStrict(await cluster.until(countAndWrite(a, key)), /refused/);
  t.equal(await eventsOf(key), 'hexpired');
});

t.test('a transaction starts over if the pages for an expiry are gone', async (t) => {
  const key = await hash(PAGED_FIELDS);
  const { conflicts } = countersOn(cluster, 'a');
  expireUnderLock(t, () => {
    const undo = patch(PageScope.prototype, {
      load() {
        undo();
        return Promise.reject(new PagesGone());
      },
    });
  });
  t.equal(await cluster.until(countAndWrite(a, key)), ':1');
  t.equal(countersOn(cluster, 'a').conflicts, conflicts + 1);
  t.equal(await eventsOf(key), 'hexpired');
});

t.test(
  'an expiry fails a condition on the version, and defers no transaction that returns versions',
  async (t) => {
    const key = bytes(await hash());
    const { time, node } = (await cluster.until(session.execute(key, { op: 'describe' }))).version;
    const operations = (['get', 'delete'] as const).map((op) => ({ key: bytes('other'), operation: { op } }));
    const { attempts } = countersOn(cluster, 'a');
    expireUnderLock(t);
    const outcome = runConditional(session, { conditions: [{ key, expected: [time, node] }], operations }, 0);
    t.strictSame(await cluster.until(outcome), { failed: 0 });
    t.equal(countersOn(cluster, 'a').attempts, attempts + 1);
  },
);

longTest('hashes that only expire do not count against the limit on writes', async (t) => {
  const { a, b, hash, expireUnderLock, cluster } = await start({
    transactionLimits: { large: { writtenBytesMax: 100 } },
  });
  const key = await hash();
  await b.run('HSET', key, 'kept', 'v'.repeat(200));
  expireUnderLock(t);
  t.equal(await cluster.until(countAndWrite(a, key)), ':1');
  t.equal(countersOn(cluster, 'a').attempts, 1);
});

longTest('while fields keep expiring', async (t) => {
  let key = '';
  t.beforeEach(async () => {
    key = await draining();
  });
  t.afterEach(() => b.run('DEL', key));

  for (const others of [[], ['other']])
    await t.test(
      `a reader of ${1 + others.length} keys finds fields, and none is due at its time`,
      async (t) => {
        const script = `local time, first = redis.call('TIME'), 201 - redis.call('HLEN', KEYS[1])
        return redis.call('HPEXPIRETIME', KEYS[1], 'FIELDS', 1, first)[1] > time[1] * 1000 + time[2] / 1000`;
        t.equal(await a.run('EVAL_RO', script, `${1 + others.length}`, key, ...others), ':1');
      },
    );

  await t.test('a reader that locks still checks its WATCH', async (t) => {
    await a.lines('WATCH watched', 'MULTI', `HLEN ${key}`, 'GET other');
    await b.lines('SET watched v');
    t.equal(await a.run('EXEC'), '*-1');
  });

  await t.test('a preview reports a version that no value has', async (t) => {
    const steps = [key, 'absent'].map((each) => ({
      key: bytes(each),
      operation: { op: 'describe' } as const,
    }));
    const { versions } = await cluster.until(runPreview(session, steps, 0, session.context()));
    t.strictSame(versions, [{ time: 0, node: 0 }, null]);
  });
});

t.test('RENAME takes no expired field along', async (t) => {
  const key = await hash(PAGED_FIELDS);
  expireUnderLock(t);
  t.strictSame(await a.lines(`RENAME ${key} other`, 'HKEYS other', 'DEL other'), ['+OK', '["kept"]', ':1']);
  t.equal(await eventsOf(key), 'hexpired rename_from');
});

longTest('limiters and readers on all nodes find exactly the fields that are not due', async (t) => {
  // The sorted set is an undeclared key, and has the same deadlines. A script's time may precede its expiries.
  const check = `local count, time = redis.call('HLEN', KEYS[1]), redis.call('TIME')
    local now = time[1] * 1000 + math.floor(time[2] / 1000)
    assert(count <= redis.call('ZCOUNT', 'deadlines', now + 1, '+inf'), 'a due field is left')
    assert(count >= redis.call('ZCOUNT', 'deadlines', now + 30, '+inf'), 'a field is lost') `;
  const admit = `local at = now + 40 + ARGV[1] * 37 % 100
    redis.call('HSETEX', KEYS[1], 'PXAT', at, 'FIELDS', 1, ARGV[1], 'v') redis.call('ZADD', 'deadlines', at, ARGV[1])`;
  const clients: RespClient[] = [];
  for (const node of 'abcdabcdabcd') clients.push(await connect(node));
  const replies = new Set<string>();
  let admitted = 0;
  const repeat = async (client: RespClient, index: number) => {
    const words = index % 3 === 0 ? ['EVAL_RO', check] : ['EVAL', check + admit];
    for (let i = 0; i < 20; i++)
      replies.add(show((await client.ask(...words, '1', 'limiter', `${admitted++}`))!));
  };
  await cluster.until(Promise.all(clients.map(repeat)));
  t.strictSame([...replies], ['$-1']);
  t.equal(await b.run('ZCARD', 'deadlines'), ':160');
});

t.test('a field stays expired for a node with a slow clock, even if the run fails', async (t) => {
  const key = await hash();
  cluster.believeOwnClocks();
  cluster.skew('b', -60_000);
  expireUnderLock(t);
  const run = () => {
    throw new Error('failed');
  };
  await cluster.until(t.rejects(session.transact({ keys: [key, 'other'].map(bytes), run }), /failed/));
  t.equal(await b.run('HLEN', key), ':1');
  t.equal(await eventsOf(key), 'hexpired');
});
