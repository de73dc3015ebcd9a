/** Keys that expire while a transaction, a snapshot or an MGET is in flight. */
import t, { type Test } from 'tap';
import { runConditional } from '../../src/service/programs/conditional-transaction.ts';
import { recordMark } from '../../src/version/record.ts';
import { show } from '../clients/resp-reply.ts';
import { Interleaving } from '../simulation/planted/interleaving.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { RespClient } from '../support/resp-client.ts';
import { storePlainMarks } from './plain-marks.ts';
import { bytes, sessionOn } from './rig.ts';

const TTL_MS = 300;

const ask = async (client: RespClient, ...words: string[]) => show((await client.ask(...words))!);

async function start(t: Test, options: ClusterOptions = {}) {
  const cluster = await Cluster.formed(options);
  const run = new Interleaving(cluster);
  t.teardown(run.intercept());
  const [a, b] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  /** Holds one step of a request back until `meanwhile` has run and the TTL has passed. */
  async function delayed<T>(
    step: 'lock' | 'get',
    key: string,
    request: () => Promise<T>,
    meanwhile?: () => Promise<unknown>,
  ): Promise<T> {
    const held = run.hold(step, key);
    const reply = request();
    await run.pass();
    await meanwhile?.();
    await run.pass(TTL_MS);
    await held.proceed();
    return cluster.until(reply);
  }
  return { cluster, run, a, b, delayed };
}

longTest('a writing MULTI finds all or none of 300 keys that share an expiry', async (t) => {
  const { cluster, a, delayed } = await start(t);
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`);
  const expiryMs = Math.floor(cluster.clock.wallMs()) + TTL_MS;
  await cluster.until(Promise.all(keys.map((key) => a.ask('SET', key, 'v', 'PXAT', `${expiryMs}`))));
  await a.lines('MULTI', `EXISTS ${keys.join(' ')}`, 'INCR n');
  t.equal(await delayed('lock', 'k13', () => ask(a, 'EXEC')), '[:0, :1]');
});

t.test('a lease that expires between two locks', async (t) => {
  const { cluster, a, b, delayed } = await start(t);
  t.beforeEach(() => a.lines(`SET lease mine PX ${TTL_MS}`));
  const evaluate = (script: string) =>
    delayed('lock', 'other', () => ask(a, 'EVAL', script, '2', 'lease', 'other'));

  await t.test('is not revived by a script', async (t) => {
    t.equal(await evaluate(`return redis.call('PEXPIRE', KEYS[1], 60000)`), ':0');
    t.equal(await b.run('EXISTS', 'lease'), ':0');
  });

  await t.test('can be created again, without its old value and expiry', async (t) => {
    t.equal(await evaluate(`return redis.call('APPEND', KEYS[1], 'x')`), ':1');
    t.equal(await b.run('PTTL', 'lease'), ':-1');
  });

  await t.test('fires its WATCH', async (t) => {
    await a.lines('WATCH lease', 'MULTI', 'SET other v');
    await delayed('lock', 'other', () => ask(a, 'EXEC'));
    t.equal(await b.run('EXISTS', 'other'), ':0');
  });

  await t.test('fails a condition of a native or HTTP transaction', async (t) => {
    const conditions = [{ key: bytes('lease'), expected: bytes('mine') }];
    const operations = [{ key: bytes('other'), operation: { op: 'delete' } as const }];
    const commit = () => runConditional(sessionOn(cluster, 'a'), { conditions, operations }, 0);
    t.strictSame(await delayed('lock', 'other', commit), { failed: 0 });
  });

  await t.test('stays expired for a node with a slow clock, even if the run fails', async (t) => {
    cluster.believeOwnClocks();
    cluster.skew('b', -60_000);
    const session = sessionOn(cluster, 'a');
    const failing = () =>
      session.transact({
        keys: ['lease', 'other'].map(bytes),
        run(view) {
          throw new Error(`found ${view.read(bytes('lease')).value}`);
        },
      });
    t.equal(
      await delayed('lock', 'other', () => failing().catch(({ message }) => message)),
      'found undefined',
    );
    t.equal(await b.run('EXISTS', 'lease'), ':0');
  });
});

t.test('the time of a snapshot is before the expiry of every key that it finds', async (t) => {
  const { cluster, a, delayed } = await start(t);
  await a.lines('SET other v');
  const session = sessionOn(cluster, 'a');
  const read = (keys: string[]) => () =>
    session.transact({
      keys: keys.map(bytes),
      watched: new Map([['watched', { if: [0, 0] }]]),
      isReadOnly: true,
      run: (view) => view.read(bytes('lease')).expiryMs > view.nowMs,
    });
  for (const keys of [['lease'], ['lease', 'other']]) {
    await a.lines(`SET lease mine PX ${TTL_MS}`);
    t.strictSame(await delayed('get', 'watched', read(keys)), { isCommitted: true, result: true });
  }
});

for (const [command, afterExpiry, expected] of [
  ['MGET', 'PING', '["new", $-1]'],
  ['MGET', 'APPEND y z', '["new", "z"]'],
  ['EXISTS', 'PING', ':1'],
] as const)
  t.test(
    `${command} shows a whole transaction after one of its keys has expired, and ${afterExpiry}`,
    async (t) => {
      const { run, a, b, delayed } = await start(t);
      await b.lines('SET y old');
      const commit = async () => {
        await b.lines('MULTI', 'SET x new', 'PEXPIRE y 50', 'EXEC');
        await run.pass();
        await b.lines(afterExpiry);
      };
      t.equal(await delayed('get', 'y', () => ask(a, command, 'x', 'y'), commit), expected);
    },
  );

t.test('MGET finds all or none of the keys to which a transaction gave one expiry', async (t) => {
  const { run, a, delayed } = await start(t);
  await a.lines('MULTI', `SET x v PX ${TTL_MS}`, `SET y v PX ${TTL_MS}`, 'EXEC');
  const firstPass = run.hold('get', 'y');
  t.equal(
    await delayed(
      'get',
      'y',
      () => ask(a, 'MGET', 'x', 'y'),
      () => firstPass.proceed(),
    ),
    '[$-1, $-1]',
  );
});

for (const isLasting of [false, true])
  t.test(
    `a record with a ${isLasting ? 'lasting' : 'plain'} mark has one expired form, whichever path derives it`,
    async (t) => {
      if (!isLasting) t.teardown(storePlainMarks());
      const { cluster, a } = await start(t);
      const values = { read: 'v', atomic: 'v', unread: 'v', large: 'v'.repeat(100_000) };
      await a.run('MULTI');
      for (const [key, value] of Object.entries(values)) await a.run('SET', key, value, 'PX', `${TTL_MS}`);
      await a.run('EXEC');
      const keys = Object.keys(values);
      const marksOn = (name: string) => keys.map((key) => recordMark(cluster.storedBytes(name, key)!));
      await cluster.run(TTL_MS / 2);
      const expected = marksOn('a').map((mark) => (isLasting ? mark : undefined));
      await cluster.run(TTL_MS);
      await a.lines('GET read', 'PERSIST atomic');
      await cluster.eventually(
        () => keys.every((key) => cluster.storedValues(key).join('') === '---'),
        600_000,
      );
      for (const name of cluster.names) t.strictSame(marksOn(name), expected);
    },
  );
