/** The library's watches against scripted nodes: what the client sends, and how it treats each sequence of events. */

import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import type { WatchOptions } from '../../src/client/index.ts';
import { handshakeError } from '../../src/os/tls/failures.ts';
import { encodeBody } from '../../src/wire/body.ts';
import { CHANGE, ERROR, EVENT, UNWATCH, WATCH, WELCOME } from '../../src/wire/message-type.ts';
import { CLIENT_FEATURES } from '../../src/wire/previous-release.ts';
import { stateBody } from '../../src/wire/watch-event.ts';
import { rawFrame } from '../support/wire.ts';
import { bodyOf, type Received, ScriptedCluster, type ScriptedNode } from './scripted-cluster.ts';
import { Follower } from './watch-rig.ts';

async function scripted() {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  for (const node of cluster.nodes) node.script = ({ type }) => type === WATCH || type === UNWATCH;
  const sent = (type: number) => cluster.received.filter((request) => request.type === type);
  const opened = () => sent(WATCH).filter((request) => 'values' in bodyOf(request));
  return { cluster, kv, sent, opened };
}

/** Sends events such as `reset`, `a=1@5` (a value at version time 5) and `a@6` (absent). */
function emit(watch: Received, script: string): void {
  for (const word of script.split(' ')) {
    const [, key, value, time] = /^(\w+)(?:=(\w+))?@(\d+)$/.exec(word) ?? [];
    const version = { time: Number(time), node: 0 };
    const state = { key: toBytes(key ?? ''), value: value === undefined ? value : toBytes(value), version };
    watch.raw(
      EVENT,
      encodeBody(key === undefined ? { kind: word } : stateBody({ ...state, expiryMs: 0 }, true)),
    );
  }
}

const CASES: [name: string, isPrefix: boolean, events: string, expected: string][] = [
  ['a repeated listing', true, 'reset a=1@5 synced reset a=1@5 synced', 'a=1'],
  ['an older state in a later listing', true, 'reset a=2@6 synced reset a=1@5 synced a=2@6 a=3@7', 'a=2 a=3'],
  [
    'a key missing from a later listing',
    true,
    'reset a=1@5 b=1@5 synced reset b=1@5 synced',
    'a=1 b=1 a=null',
  ],
  [
    'an interrupted listing',
    true,
    'reset a=1@5 b=1@5 synced reset a=1@5 reset b=1@5 a=1@5 synced',
    'a=1 b=1',
  ],
  ['a key only in an interrupted listing', true, 'reset a=1@5 reset synced', 'a=1 a=null'],
  ['an older value after a delete', true, 'reset a=1@5 synced a@6 reset a=1@5 synced a@6', 'a=1 a=null'],
  ['a listing with an older tombstone', false, 'reset a=1@5 synced reset a@4 synced', 'a=1 a=null'],
  [
    'a key that was hidden for a while',
    true,
    'reset a=1@5 synced reset synced reset a=1@5',
    'a=1 a=null a=1',
  ],
  ['the delete of an unknown key', true, 'reset synced a@4 later', ''],
  ['an absent key, repeated', false, 'reset a@0 synced reset a@0 synced a@7', 'a=null'],
  ['a collected tombstone', false, 'reset a=1@5 synced reset a@0 synced a=0@4 a=2@9', 'a=1 a=null a=2'],
];
for (const [name, isPrefix, events, expected] of CASES)
  t.test(`${name} yields "${expected}"`, async (t) => {
    const { cluster, kv, opened } = await scripted();
    const follower = new Follower(kv.watch(isPrefix ? { prefix: '' } : 'a'));
    for (const event of events.split(' ')) {
      await cluster.pass(10);
      emit(opened()[0]!, event);
    }
    await cluster.pass(10);
    t.strictSame([follower.news().join(' '), follower.outcome], [expected, undefined]);
  });

const FAULTS: Record<string, (watch: Received) => void> = {
  crashes: ({ node }) => node.crash(),
  'falls silent': ({ node }) => {
    node.isPaused = true;
  },
  'ends the watch with BUSY': (watch) => watch.error('BUSY', true),
  'sends a malformed event': (watch) => watch.raw(EVENT, encodeBody({ kind: 'state' })),
};
for (const [name, fault] of Object.entries(FAULTS))
  t.test(`a watch moves to another node if its node ${name}`, async (t) => {
    const { cluster, kv, opened } = await scripted();
    const follower = new Follower(kv.watch({ prefix: '' }));
    await cluster.pass(10);
    emit(opened()[0]!, 'reset a=1@5 b=1@5 synced');
    await cluster.pass(10_000);
    t.equal(opened().length, 1, 'an idle watch stays');
    fault(opened()[0]!);
    await cluster.pass(4500);
    const [first, second] = opened();
    t.not(second!.node, first!.node);
    emit(second!, 'reset a=1@5 synced');
    await cluster.pass(10);
    t.strictSame(follower.news(), ['a=1', 'b=1', 'b=null']);
  });

t.test('a consumer that does not read earns no credit, and gets the latest state of each key', async (t) => {
  const { cluster, kv, opened, sent } = await scripted();
  const watch = kv.watch({ prefix: '' });
  const first = watch.next();
  await cluster.pass(10);
  const request = opened()[0]!;
  emit(request, 'reset first=1@1 synced');
  await cluster.run(first);
  const large = 'x'.repeat(Number(bodyOf(request).credit) / 2);
  emit(request, `a=1@2 a=2@3 b=${large}@4 c=${large}@5`);
  await cluster.pass(100);
  t.equal(sent(WATCH).length, 1);
  const follower = new Follower(watch);
  await cluster.pass(10);
  t.strictSame(follower.news(), ['a=2', `b=${large}`, `c=${large}`]);
  const granted = sent(WATCH).slice(1);
  t.ok(granted.reduce((sum, each) => sum + Number(bodyOf(each).credit), 0) >= 2 * large.length);
  t.ok(granted.every(({ frame }) => frame.id === request.frame.id));
});

t.test('break, return, close and a signal each release the watch and its connection', async (t) => {
  const { cluster, kv, opened, sent } = await scripted();
  const links = () => cluster.nodes.flatMap((node) => node.openLinks).length;
  const before = links();
  const controller = new AbortController();
  const watches = [kv.watch('a'), kv.watch('a'), kv.watch('a', { signal: controller.signal })];
  const followers = watches.map((watch) => new Follower(watch));
  const broken = (async () => {
    for await (const _ of kv.watch('a')) break;
  })();
  await cluster.pass(10);
  t.equal(links(), before + 1, 'all share one connection');
  emit(opened()[3]!, 'reset a@0');
  await cluster.run(broken);
  await watches[0]!.return!();
  watches[1]!.close();
  controller.abort();
  await cluster.pass(1100);
  t.matchStrict(
    followers.map(({ outcome }) => outcome),
    ['ended', 'ended', { code: 'ABORTED' }],
  );
  t.strictSame([sent(UNWATCH).length, links()], [4, before]);
  await cluster.run(kv.close());
  await t.rejects(kv.watch('a').next(), { code: 'CLOSED' });
});

t.test('a watch that cannot start fails, and an established one outlasts an outage', async (t) => {
  const { cluster, kv, opened } = await scripted();
  const established = new Follower(kv.watch('a'));
  await cluster.pass(10);
  emit(opened()[0]!, 'reset a=1@5 synced');
  await cluster.pass(10);
  for (const node of cluster.nodes) node.crash();
  t.matchStrict(await cluster.failure(kv.watch('b').next()), { code: 'CONNECT_FAILED', definite: true });
  await cluster.pass(20_000);
  for (const node of cluster.nodes) node.listens = 'yes';
  await cluster.pass(3100);
  emit(opened()[1]!, 'reset a=2@6 synced');
  await cluster.pass(10);
  t.strictSame(established.news(), ['a=1', 'a=2']);
});

t.test('an established watch outlasts one refused login after an outage, but not many', async (t) => {
  const { cluster, follower, opened } = await synced();
  for (const node of cluster.nodes) node.crash();
  await cluster.pass(20_000);
  for (const node of cluster.nodes) node.listens = 'yes';
  await cluster.pass(3100);
  const refuse = async (): Promise<void> => {
    opened().at(-1)!.error('AUTH_REQUIRED', true);
    await cluster.pass(3100);
  };
  await refuse();
  t.equal(follower.outcome, undefined);
  for (let i = 0; i <= cluster.nodes.length; i++) await refuse();
  t.matchStrict(follower.outcome, { code: 'AUTH_REQUIRED' });
});

async function synced() {
  const rig = await scripted();
  const follower = new Follower(rig.kv.watch('a'));
  await rig.cluster.pass(10);
  emit(rig.opened()[0]!, 'reset a=1@5 synced');
  await rig.cluster.pass(10);
  return { ...rig, follower };
}

type Change = (node: ScriptedNode) => void;

const greets =
  (type: number, body: object): Change =>
  (node) => {
    node.greeting = rawFrame({ type, flags: 0, id: 0, key: new Uint8Array(0), body: encodeBody(body) });
    node.drop();
  };
const joins = (clusterId: string) =>
  greets(WELCOME, {
    protocol: 1,
    software: 'x',
    node: 'm',
    clusterId,
    epoch: 1,
    features: CLIENT_FEATURES,
    limits: {},
  });
const failsWatches =
  (code: 'REMOVED' | 'QUORUM_UNAVAILABLE'): Change =>
  (node) => {
    node.script = (request) => request.error(code, true) ?? true;
    node.drop();
  };
const failsTls =
  (code: string, message = code): Change =>
  (node) => {
    node.connectError = handshakeError(node.address, Object.assign(new Error(message), { code }));
    node.crash();
  };

const REFUSALS: [name: string, change: Change, expected: object][] = [
  ['belong to another cluster', joins('other'), { code: 'PROTOCOL', message: /another cluster/ }],
  ['use another protocol', greets(EVENT, {}), { code: 'PROTOCOL' }],
  [
    'reject its HELLO',
    greets(ERROR, { code: 'BAD_REQUEST', message: 'no', definite: true }),
    { code: 'BAD_REQUEST' },
  ],
  ['were removed', failsWatches('REMOVED'), { code: 'REMOVED' }],
  ['have another CA', failsTls('SELF_SIGNED_CERT_IN_CHAIN'), { message: /not signed by a trusted/ }],
  ['no longer use TLS', failsTls('EPROTO', 'wrong version number'), { message: /does not use TLS/ }],
];
for (const [name, change, expected] of REFUSALS)
  t.test(`an established watch throws if its nodes ${name}`, async (t) => {
    const { cluster, follower } = await synced();
    cluster.nodes.forEach(change);
    await cluster.pass(5000);
    t.matchStrict(follower.outcome, expected);
  });

t.test('a watch outlasts a node of another cluster only while a member of its own responds', async (t) => {
  const { cluster, follower } = await synced();
  const [foreign, ...members] = cluster.nodes;
  joins('other')(foreign!);
  members.forEach(failsWatches('QUORUM_UNAVAILABLE'));
  await cluster.pass(60_000);
  t.equal(follower.outcome, undefined);
  for (const node of members) node.crash();
  await cluster.pass(60_000);
  t.matchStrict(follower.outcome, { message: /another cluster/ });
});

for (const [name, change] of [
  ['have no cluster yet', joins('')],
  ['reset their TLS handshakes', failsTls('ECONNRESET')],
] as const)
  t.test(`an established watch waits while its nodes ${name}`, async (t) => {
    const { cluster, follower, opened } = await synced();
    cluster.nodes.forEach(change);
    await cluster.pass(20_000);
    t.strictSame([follower.outcome, opened().length], [undefined, 1]);
  });

t.test('a denial and invalid arguments give clear errors', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  for (const node of cluster.nodes)
    node.script = (request) => request.error('PERMISSION_DENIED', true) ?? true;
  t.matchStrict(await cluster.failure(kv.watch('a').next()), { code: 'PERMISSION_DENIED' });
  t.equal(cluster.received.length, 1, 'it is not retried');
  t.throws(() => kv.watch(''), /a key must be 1 to/);
  t.throws(() => kv.watch({} as never), /requires a key or a prefix/);
  t.throws(() => kv.watch('a', { prefix: true } as WatchOptions), /unknown option "prefix"/);
  t.throws(() => kv.watch({ prefix: 'a', value: false } as never), /unknown option "value"/);
});

t.test(
  'a lock waiter sends nothing while the lock is held, and an uncontended lock opens no watch',
  async (t) => {
    const { cluster, kv, opened, sent } = await scripted();
    let isHeld = false;
    for (const node of cluster.nodes)
      node.script = (request) => {
        if (request.type === CHANGE)
          request.result(isHeld ? { done: false } : { done: true, version: [9, 2] });
        return true;
      };
    t.ok(await cluster.run(kv.lock('l', { ttlMs: 1000, waitMs: 9000 })));
    isHeld = true;
    t.equal(await cluster.run(kv.lock('l', { ttlMs: 1000 })), null);
    t.equal(opened().length, 0);
    const waiting = kv.lock('l', { ttlMs: 1000, waitMs: 9000 });
    await cluster.pass(20);
    emit(opened()[0]!, 'reset l=holder@5 synced');
    await cluster.pass(10);
    const attempts = sent(CHANGE).length;
    await cluster.pass(5000);
    t.equal(sent(CHANGE).length, attempts);
    isHeld = false;
    emit(opened()[0]!, 'l@6');
    await cluster.pass(10);
    t.strictSame([sent(CHANGE).length, sent(UNWATCH).length], [attempts + 1, 1]);
    t.ok(await waiting);
  },
);
