/** Collections in the library's transactions, on real nodes that run on a virtual clock. */
import t from 'tap';
import { Dispatcher } from '../../src/client/dispatcher.ts';
import type { Transaction } from '../../src/client/index.ts';
import { pause } from '../../src/ports/pause.ts';
import { AccessRig } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { hostPrograms } from '../support/programs.ts';
import { moveConcurrently } from './collection-moves.ts';
import { connected, outcome } from './on-cluster.ts';

type Callback = (tx: Transaction) => unknown;

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const see = (promise: Promise<unknown>) => outcome(cluster, promise);

/** The outcome, and the number of runs. The callback's `once` acts only in the first. */
async function disturbed(callback: (tx: Transaction, once: (act: () => unknown) => unknown) => unknown) {
  let runs = 0;
  const once = (act: () => unknown) => runs === 1 && act();
  const seen = kv.transaction((tx) => {
    runs++;
    return callback(tx, once);
  });
  return [await see(seen), runs];
}

t.test('commands see the earlier writes in call order, which others see only after the commit', async (t) => {
  const seen = kv.transaction(async (tx) => {
    const bytes = Buffer.from('x');
    tx.listPush('first', [bytes, 'y']);
    bytes.fill(0);
    const before = tx.listLength('first');
    tx.listMove('first', 'second', 'left', 'right');
    tx.listMove('second', 'third', 'left', 'right');
    return [
      await tx.listRange('third', 0, -1),
      await before,
      await tx.exists('second'),
      await kv.exists('third'),
    ];
  });
  t.strictSame(await see(seen), [['x'], 2, false, false]);
  t.strictSame(await see(Promise.all(['first', 'third'].map((key) => kv.listRange(key, 0, -1)))), [
    ['y'],
    ['x'],
  ]);
});

t.test('a key can change its type, and the methods on strings see that', async (t) => {
  await see(kv.set('mixed', 'text'));
  const seconds = (ms: unknown) => Math.round(Number(ms) / 1000);
  const seen = kv.transaction(async (tx) => {
    t.equal(await tx.get('mixed'), 'text');
    tx.delete('mixed');
    tx.hashSet('mixed', 'f', 'v', { ttlMs: 60_000 });
    t.strictSame([await tx.hashLength('mixed'), seconds(await tx.ttl('mixed'))], [1, 60]);
    await t.rejects(tx.get('mixed'), /holds a hash, not a string/);
    tx.set('mixed', 'again', { keepExpiry: true });
    // With an absent source, the destination's type does not matter.
    tx.setMove('none', 'mixed', 'a');
    return [await tx.get('mixed'), (await tx.getEntry('mixed'))?.version];
  });
  t.strictSame(await see(seen), ['again', null]);
  t.strictSame([await see(kv.get('mixed')), seconds(await see(kv.ttl('mixed')))], ['again', 60]);
});

t.test('only an awaited write conflicts', async (t) => {
  const other = () => kv.listPush('log', 'other');
  const buffered = await disturbed(async (tx, once) => {
    tx.listPush('log', 'mine');
    await tx.setLength('unrelated');
    await once(other);
  });
  const awaited = await disturbed(async (tx, once) => {
    const length = await tx.listPush('log', 'mine');
    await once(other);
    return length;
  });
  t.strictSame({ buffered, awaited }, { buffered: [undefined, 1], awaited: [4, 2] });
});

t.test('a run that saw a key come and go does not commit', async (t) => {
  const seen = await disturbed(async (tx, once) => {
    const before = await tx.setLength('brief');
    await once(() => kv.setAdd('brief', 'a'));
    tx.listPush('sizes', `${before} ${await tx.setLength('brief')}`);
    await once(() => kv.delete('brief'));
  });
  t.strictSame([seen, await see(kv.listRange('sizes', 0, -1))], [[undefined, 2], ['0 0']]);
});

t.test('a run does not commit if its own expiry has changed the result of a write', async (t) => {
  const expiresAtMs = Math.floor(cluster.clock.wallMs()) + 500;
  const seen = await disturbed(async (tx, once) => {
    tx.listPush('commits', 'one');
    tx.listPush('expiring', 'a', { expiresAtMs });
    const moved = await tx.listMove('expiring', 'saved', 'left', 'left');
    await once(() => pause(cluster.clock, 600));
    return moved;
  });
  t.strictSame([seen, await see(kv.listLength('commits'))], [[null, 2], 1]);
});

t.test('an error about an outdated value makes the callback run again', async (t) => {
  const seen = await disturbed((tx, once) =>
    tx.listSet('late', 0, 'b').finally(() => once(() => kv.listPush('late', 'a'))),
  );
  t.strictSame([seen, await see(kv.listGet('late', 0))], [[undefined, 2], 'b']);
});

t.test('a failing command aborts the transaction, whether it is awaited, caught or ignored', async (t) => {
  await see(Promise.all([kv.set('text', 'v'), kv.hashSet('counter', 'n', Number.MAX_SAFE_INTEGER)]));
  const cases: [Callback, RegExp][] = [
    [(tx) => tx.setAdd('text', 'a'), /^WRONG_TYPE: /],
    [(tx) => tx.setLength('text').catch(() => 0), /^WRONG_TYPE: /],
    [(tx) => void tx.setAdd('text', 'a'), /^WRONG_TYPE: SADD "text": .*nothing was written/],
    [(tx) => void tx.setAdd('k', Number.NaN), /^BAD_REQUEST: argument 2/],
    [(tx) => tx.hashIncrement('counter', 'n').catch(() => 0), /^TOO_LARGE: .*not a safe integer/],
  ];
  for (const [fail, error] of cases) {
    const failing = kv.transaction((tx) => {
      tx.setAdd('unwritten', 'a');
      return fail(tx);
    });
    t.matchStrict(await see(failing), error, String(fail));
    t.equal(await see(kv.exists('unwritten')), false);
  }
});

t.test('neither a command nor its result is available after the callback', async (t) => {
  const { tx, added } = await cluster.until(kv.transaction((tx) => ({ tx, added: tx.setAdd('ended', 'a') })));
  t.matchStrict(await see(added), /the transaction has ended/);
  t.matchStrict(await see(tx.setAdd('ended', 'b')), /the transaction has ended/);
  t.strictSame(await see(kv.setMembers('ended')), ['a']);
});

t.test(
  'a large collection is never transferred, and commands awaited together share a request',
  async (t) => {
    const members = Array.from({ length: 5000 }, (_, i) => `member ${i}`);
    await see(kv.setAdd('large', members));
    const sent: number[] = [];
    const received: number[] = [];
    const { run } = Dispatcher.prototype;
    const client = await connected(cluster, 'measured');
    t.teardown(() => {
      Dispatcher.prototype.run = run;
    });
    Dispatcher.prototype.run = function (request) {
      if (request.background) return run.call(this, request);
      sent.push(request.bytes);
      const read = request.readReply;
      const readReply: typeof read = (frame) => received.push(frame.bodyLength) && read(frame);
      return run.call(this, Object.assign(request, { readReply }));
    };
    const popping = client.transaction(async (tx) => {
      await tx.exists('large');
      return Promise.all([1, 2, 3].map(() => tx.setPop('large')));
    });
    const popped = (await cluster.until(popping)) as string[];
    t.equal(sent.length, 4, 'two reads for exists, a preview and the commit');
    t.ok(Math.max(...sent, ...received) < 1000, `${sent} and ${received} bytes`);
    t.strictSame(await see(kv.setHasMany('large', popped)), [false, false, false]);
    t.equal(await see(kv.setLength('large')), members.length - 3);
  },
);

t.test('concurrent moves lose no element when another node runs their commits', async (t) => {
  const { programs, refusals } = await hostPrograms(t, cluster);
  const clients = [];
  for (let i = 0; i < 4; i++) clients.push(await connected(cluster, `mover${i}`));
  await cluster.until(moveConcurrently(t, clients, 8));
  const hosted = ['spop', 'lmove', 'replyCrc'].map((word) =>
    programs.some((bytes) => Buffer.from(bytes).includes(word)),
  );
  t.strictSame([hosted, refusals], [[true, true, true], []]);
});

t.test('a command needs its own permissions, and those of a read if it is awaited', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  await rig.setUser('u', 'on >p +get +sadd +smove ~own %R~source %W~sink');
  const user = await connected(rig.cluster, 'app', { username: 'u', password: 'p' });
  const cases: [Callback, RegExp][] = [
    [(tx) => tx.setAdd('own', 'a'), /^1$/],
    [(tx) => void tx.setMove('own', 'sink', 'a'), /^undefined$/],
    [(tx) => tx.setAdd('sink', 'a'), /no permission to read this key/],
    [(tx) => tx.setAdd('source', 'a'), /no permission to write this key/],
    [(tx) => void tx.setMove('own', 'source', 'absent'), /no permission to write this key/],
    [(tx) => tx.setMembers('own'), /no permission to run the 'smembers'/],
    [(tx) => tx.setUnion(['own']), /no permission to run the 'sunion'/],
    [(tx) => void tx.listMove('own', 'own', 'left', 'left'), /no permission to run the 'lmove'/],
    [(tx) => void tx.setAdd('own', 'a', { ttlMs: 1 }), /no permission to run the 'pexpireat'/],
  ];
  for (const [callback, expected] of cases)
    t.matchStrict(String(await outcome(rig.cluster, user.transaction(callback))), expected, String(callback));
  t.matchStrict(await outcome(rig.cluster, user.setAdd('own', 'a', { ttlMs: 1 })), /run the 'pexpireat'/);
});
