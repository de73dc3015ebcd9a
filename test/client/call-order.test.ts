/** One client's calls on a key take effect in the order of the calls, on real nodes that run on a virtual clock. */
import t, { type Test } from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { definite, KvError } from '../../src/base/errors.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import { SILENCE_MS } from '../../src/client/transport/timeouts.ts';
import { AdmissionControl } from '../../src/replication/coordinator/admission/admission-control.ts';
import { isAbove } from '../../src/version/version.ts';
import { COMMAND, PARTS, SET } from '../../src/wire/message-type.ts';
import { AccessRig } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { inLong } from '../support/long.ts';
import { connected } from './on-cluster.ts';
import { onWrites } from './on-writes.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

const SEEDS = inLong(12, 1);
const BURSTS = 14;
const CALLS = 24;

type State = string | null;
type Options = { readonly signal?: AbortSignal; readonly timeoutMs?: number };

interface Kind {
  readonly call: (kv: KvClient, key: string, n: string, options: Options) => Promise<unknown>;
  /** The next state, and the result unless it is a version. */
  readonly apply: (state: State, n: string) => [State, unknown?];
}

const mixed = (state: State, n: string) => String((Number(state) * 31 + Number(n)) % 1000);
const MIX = `local v = (tonumber(redis.call('GET', KEYS[1]) or 0) * 31 + ARGV[1]) % 1000
  redis.call('SET', KEYS[1], v) return tostring(v)`;

const KINDS: Readonly<Record<string, Kind>> = {
  get: { call: (kv, key, _, o) => kv.get(key, o), apply: (state) => [state, state] },
  getMany: { call: (kv, key, _, o) => kv.getMany([key], o), apply: (state) => [state, [state]] },
  set: { call: (kv, key, n, o) => kv.set(key, n, o), apply: (_, n) => [n] },
  delete: { call: (kv, key, _, o) => kv.delete(key, o), apply: (state) => [null, state !== null] },
  getAndSet: { call: (kv, key, n, o) => kv.getAndSet(key, n, o), apply: (state, n) => [n, state] },
  getAndDelete: { call: (kv, key, _, o) => kv.getAndDelete(key, o), apply: (state) => [null, state] },
  setIfAbsent: { call: (kv, key, n, o) => kv.setIfAbsent(key, n, o), apply: (state, n) => [state ?? n] },
  increment: {
    call: (kv, key, n, o) => kv.increment(key, Number(n), o),
    apply: (state, n) => [String(Number(state) + Number(n)), Number(state) + Number(n)],
  },
  update: {
    call: (kv, key, n, o) => kv.update(key, (state) => kv.get(key).then(() => mixed(state, n)), o),
    apply: (state, n) => [mixed(state, n), mixed(state, n)],
  },
  oneKeyScript: {
    call: (kv, key, n, o) => kv.eval(MIX, { keys: [key], args: [n], ...o }),
    apply: (state, n) => [mixed(state, n), mixed(state, n)],
  },
  script: {
    call: (kv, key, n, o) => kv.eval(MIX, { keys: [key, `${key}+`], args: [n], ...o }),
    apply: (state, n) => [mixed(state, n), mixed(state, n)],
  },
};

/** No call waits for these, so they end a burst. */
const LAST_READS: readonly ((kv: KvClient, key: string) => Promise<State>)[] = [
  (kv, key) => kv.transaction((tx) => tx.get(key)),
  async (kv, key) => (await kv.list({ prefix: key, values: true }).toArray())[0]?.valueText ?? null,
];

const FAULTS: readonly ((cluster: Cluster, node: string) => unknown)[] = [
  () => {},
  (cluster, node) => cluster.network.reset('library', node),
  (cluster, node) => cluster.network.cut('library', node),
  (cluster, node) => cluster.isolate(node),
  (cluster, node) => cluster.crash(node),
];

function settled(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => {
    if (error instanceof KvError) return error;
    throw error;
  });
}

/** Makes calls on a key without awaiting them, during a fault, and replays them in order. @returns the results that it checked. */
async function burst(cluster: Cluster, [kv, rival]: readonly KvClient[], key: string) {
  const { random } = cluster;
  const pick = <T>(items: readonly T[]) => items[random.below(items.length)]!;
  const node = (await cluster.until(kv!.owners(key))).owners[0]!.name;
  const calls: { name: string; n: string; apply: Kind['apply']; result: Promise<unknown> }[] = [];
  const faultAt = random.below(CALLS);
  for (let i = 0, name = 'set'; i < CALLS; i++) {
    if (i === faultAt) cluster.clock.setTimer(random.below(12), () => pick(FAULTS)(cluster, node));
    if (random.below(2) === 0) name = pick(Object.keys(KINDS));
    const aborter = new AbortController();
    cluster.clock.setTimer(random.below(4), () => aborter.abort());
    const options = random.below(12) > 0 ? {} : pick([{ signal: aborter.signal }, { timeoutMs: 3 }]);
    const [{ call, apply }, n] = [KINDS[name]!, String(i + 1)];
    calls.push({ name, n, apply, result: settled(call(kv!, key, n, options)) });
    if (random.below(8) === 0) void settled(rival!.expire(key, { ttlMs: 3_600_000 }));
    if (random.below(6) === 0) await cluster.run(random.below(5));
  }
  calls.push({
    name: 'last',
    n: '',
    apply: (state) => [state, state],
    result: settled(pick(LAST_READS)(kv!, key)),
  });
  const results = await cluster.until(Promise.all(calls.map(({ result }) => result)));
  cluster.heal();
  if (!cluster.isRunning(node)) await cluster.until(cluster.start(node));
  await cluster.run(1500);
  const [found, wanted]: [string[], string[]] = [[], []];
  let state: State = null;
  for (const [i, { name, n, apply }] of calls.entries()) {
    const result = results[i];
    if (result instanceof KvError && !result.definite) break;
    if (result instanceof KvError) continue;
    const [next, expected]: [State, unknown?] = apply(state, n);
    state = next;
    found.push(`${key} ${name} ${n}: ${expected === undefined ? '' : JSON.stringify(result)}`);
    wanted.push(`${key} ${name} ${n}: ${JSON.stringify(expected) ?? ''}`);
  }
  return { found, wanted };
}

for (let seed = 1; seed <= SEEDS; seed++) {
  t.test(`calls that are not awaited keep their order under faults, seed ${seed}`, async (t) => {
    const cluster = await Cluster.formed({ seed });
    const kv = await connected(cluster, 'library', {
      connectionsPerNode: 3,
      inFlightMax: seed % 3 === 0 ? 2 : 64,
    });
    const rival = await connected(cluster, 'rival');
    const [found, wanted]: [string[], string[]] = [[], []];
    for (let i = 0; i < BURSTS; i++) {
      rival.pinTo(cluster.names[i % 3]);
      const checked = await burst(cluster, [kv, rival], `key ${i}.`);
      found.push(...checked.found);
      wanted.push(...checked.wanted);
    }
    t.strictSame(found, wanted);
    t.ok(found.length > (BURSTS * CALLS) / 4, `${found.length} results were checked`);
  });
}

t.test('the order of particular calls', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster, 'library', { connectionsPerNode: 3, inFlightMax: 16 });
  const all = (...calls: Promise<unknown>[]) => cluster.until(Promise.all(calls));
  const numbers = Array.from({ length: 100 }, (_, i) => String(i));

  const pushes = numbers.map((n) => kv.listPush('list', [n]));
  for (const node of cluster.names) cluster.clock.setTimer(6, () => cluster.network.reset('library', node));
  t.strictSame(
    (await all(...pushes, kv.listRange('list', 0, -1))).at(-1),
    numbers,
    'pushes that are retried',
  );

  const many = kv.setMany(numbers.map((n) => [`many ${n}`, n] as const));
  t.strictSame(
    await all(many, kv.get('many 99'), kv.count({ prefix: 'many' })),
    [100, '99', 100],
    'a long batch',
  );

  const waits = await all(
    kv.delete('list'),
    kv.listPop('list', { waitMs: 5000 }),
    kv.listPush('list', ['new']),
  );
  t.strictSame(
    waits,
    [true, 'new', 1],
    'a pop that waits follows earlier calls, and holds back no later one',
  );

  const read = (key: string) => async () => `${await kv.transaction((tx) => tx.get(key))}!`;
  const crossed = await all(
    kv.getAndSet('b', 'b'),
    kv.update('a', read('b')),
    kv.update('b', read('a')),
    kv.get('b'),
  );
  t.strictSame(crossed, [null, 'b!', 'b!!', 'b!!'], 'updates whose callbacks read each other’s keys');

  const nested = kv.update('a', async () => `${await kv.update('a', () => undefined)}`);
  t.strictSame(await all(nested), ['undefined'], 'an update within an update of the same key');

  const script = kv.script("return redis.call('APPEND', KEYS[1], 'x')");
  await all(script.run({ keys: ['warm'] }));
  for (const node of cluster.names) await cluster.restart(node);
  await cluster.settled();
  t.strictSame(
    await all(script.run({ keys: ['s'] }), kv.get('s')),
    [1, 'x'],
    'a script that the node has lost',
  );
});

t.test('a burst of sets on one key sends the first and the last', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const versions = await cluster.run(
    Promise.all(Array.from({ length: 5000 }, (_, i) => kv.set('k', `${i}`))),
  );
  t.equal(cluster.received.filter(({ type }) => type === SET).length, 2);
  t.equal(await cluster.run(kv.get('k')), '4999');
  const [overwritten, last] = [versions.at(-2)!, versions.at(-1)!];
  t.ok(isAbove(last, overwritten), 'an overwritten set does not get the current version');
  t.ok(isAbove(overwritten, { ...last, time: last.time - 1 }), 'nor that of the write before');
});

t.test('the default timeout does not end a long line that moves', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const numbers = Array.from({ length: 700 }, (_, i) => String(i));
  const startMs = cluster.clock.monotonicMs();
  const reads = numbers.map(async (n) => (await Promise.all([kv.set('k', n), kv.getMany(['k'])]))[1]);
  t.strictSame((await cluster.run(Promise.all(reads))).flat(), numbers);
  t.ok(cluster.clock.monotonicMs() - startMs > kv.timeoutMs);
});

t.test(
  'an operation that a node of 0.8.0 lets a later one overtake fails instead of being retried',
  async (t) => {
    const cluster = new ScriptedCluster();
    const kv = await cluster.connect();
    await cluster.warm(kv);
    for (const node of cluster.nodes)
      node.script = (request) => {
        if (request === cluster.received[0]) request.error('BUSY', true);
        else request.result({ length: 1 });
        return true;
      };
    const results = await cluster.run(Promise.all([settled(kv.append('k', 'a')), kv.append('k', 'b')]));
    t.matchStrict(results, [{ code: 'BUSY', definite: true }, 1]);
    t.equal(cluster.received.length, 2);
  },
);

t.test('calls behind a slow callback', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const after = <T>(ms: number, value: T) =>
    new Promise<T>((resolve) => cluster.clock.setTimer(ms, () => resolve(value)));
  const slowly = (key: string) => kv.update(key, () => after(2500, 'new'), { timeoutMs: 5000 });
  const all = (...calls: Promise<unknown>[]) => cluster.until(Promise.all(calls.map(settled)));

  t.strictSame(await all(slowly('k'), kv.get('k')), ['new', 'new'], 'a read outlasts its default timeout');

  const lock = (await cluster.until(kv.lock('lock', { ttlMs: 1000 })))!;
  const guarded = [
    slowly('data'),
    kv.eval("return redis.call('EXISTS', KEYS[1])", { keys: ['lock', 'data'] }),
  ];
  t.strictSame(
    await all(...guarded, lock.extend(5000)),
    ['new', 1, true],
    'extend does not wait for a script that names the lock',
  );
  t.strictSame(await all(lock.release(), lock.extend()), [true, false], 'it still follows a release');
});

t.test('a call that outlasts its callback is not overtaken', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  for (const node of cluster.nodes)
    node.script = (request) => {
      const isFirstSet = request === cluster.received.find(({ type }) => type === SET);
      if (isFirstSet) request.error('BUSY', true);
      return isFirstSet;
    };
  let inner: Promise<unknown> | undefined;
  const update = kv.update('a', () => {
    inner = kv.set('b', 'inner');
    return undefined;
  });
  await cluster.run(update.then(() => Promise.all([inner, kv.set('b', 'later')])));
  t.equal(await cluster.run(kv.get('b')), 'later');
});

t.test('a long read does not start over after a later write', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  const read = async (later: () => Promise<unknown>) => {
    let runs = 0;
    for (const node of cluster.nodes)
      node.script = (request) => {
        if (request.type === PARTS) cluster.clock.setTimer(20, () => request.error('CONFLICT', true));
        else if (request.type !== COMMAND) return false;
        else if (++runs === 1) request.result({ reply: toBytes('*2\r\n'), transfer: '1' });
        else request.result({ reply: toBytes('*0\r\n') });
        return true;
      };
    return (await cluster.run(Promise.all([settled(kv.listRange('k', 0, -1)), later()])))[0];
  };
  const soon = () => new Promise<void>((resolve) => cluster.clock.setTimer(10, resolve));
  t.strictSame(await read(() => Promise.all([kv.exists('k'), kv.delete('other')])), []);
  t.matchStrict(await read(() => kv.delete('k')), { code: 'CONFLICT', definite: true });
  t.matchStrict(await read(() => soon().then(() => kv.delete('k'))), { code: 'CONFLICT' });
});

t.test('gets among waiting sets', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  const alternate = async (key: string) => {
    const calls = ['a', 'b', 'c', 'd'].flatMap((value) => [kv.set(key, value), kv.get(key)]);
    const results = await cluster.run(Promise.all(calls.map(settled)));
    return results.filter((_, i) => i % 2 === 1);
  };
  const failSecondSet = (code: 'NO_SPACE' | 'TOO_LARGE' | 'QUORUM_TIMEOUT', alsoStores = false) => {
    let sets = 0;
    for (const node of cluster.nodes)
      node.script = (request) => {
        if (request.type !== SET || ++sets !== 2) return false;
        request.error(code, !alsoStores);
        return !alsoStores;
      };
  };

  t.strictSame(await alternate('k'), ['a', 'b', 'c', 'd'], 'each finds the set before it');
  const sentSets = () => cluster.received.filter(({ type }) => type === SET).length;
  t.equal(sentSets(), 2, 'the first set and the last are sent');
  for (const node of cluster.nodes)
    node.script = (request) => {
      if (request.type !== SET) request.absent();
      return request.type !== SET;
    };
  const expired = [kv.set('k', '1'), kv.set('k', '2', { expiresAtMs: 1 }), kv.get('k')];
  t.equal(
    (await cluster.run(Promise.all(expired)))[2],
    null,
    'a node answers a get after a set that may have expired',
  );
  failSecondSet('TOO_LARGE');
  t.strictSame(await alternate('own'), ['a', 'b', 'c', 'c'], 'the last set fails alone');
  failSecondSet('NO_SPACE');
  t.strictSame(await alternate('all'), ['a', 'a', 'a', 'a'], 'all the sets fail');
  failSecondSet('QUORUM_TIMEOUT', true);
  t.strictSame(await alternate('doubt'), ['a', 'b', 'c', 'd'], 'none finds a later set that is in doubt');
});

t.test('a get among waiting sets needs the permission to read', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  await rig.setUser('writer', 'on >p +@all %W~*');
  const kv = await connected(rig.cluster, 'app', { username: 'writer', password: 'p' });
  const calls = [kv.set('k', '1'), kv.set('k', '2'), kv.get('k'), kv.set('k', '3')];
  const results = await rig.cluster.until(Promise.all(calls.map(settled)));
  t.strictSame(
    results.map((result) => (result as KvError).code),
    [undefined, undefined, 'PERMISSION_DENIED', undefined],
  );
});

t.test('independent pushes to one list all succeed, in order', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const pause = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve));
  const pushes = async (key: string, disturb: () => Promise<unknown>) => {
    const called: string[] = [];
    const errors: unknown[] = [];
    const caller = async () => {
      for (let i = 0; i < 4; i++) {
        called.push(String(called.length));
        await kv.listPush(key, [called.at(-1)!]).catch((error: KvError) => errors.push(error.code));
        await pause(cluster.random.below(3));
      }
    };
    await cluster.until(Promise.all([disturb(), ...Array.from({ length: 40 }, caller)]));
    t.strictSame([errors, await cluster.until(kv.listRange(key, 0, -1))], [[], called], key);
  };

  const restore = onWrites((count) =>
    count % 17 === 0 && count < 150 ? definite('BUSY', 'the node is full') : undefined,
  );
  await pushes('a node answers BUSY', async () => {}).finally(restore);

  const killed = 'the node is killed';
  const node = (await cluster.until(kv.owners(killed))).owners[0]!.name;
  await pushes(killed, () => pause(5).then(() => cluster.crash(node)));
});

/** Cuts the client off from the node of the key `k` when the second write arrives there. */
async function losingReplies(t: Test, firstError?: KvError) {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  await cluster.until(kv.getAndDelete('k'));
  const node = (await cluster.until(kv.owners('k'))).owners[0]!.name;
  t.teardown(
    onWrites((count) => {
      if (count === 2) cluster.network.cut('library', node);
      return count === 1 ? firstError : undefined;
    }),
  );
  return { cluster, kv };
}

t.test('a retried increment is not overtaken by another operation, even if its error is lost', async (t) => {
  const { cluster, kv } = await losingReplies(t, definite('BUSY', 'the node is full'));
  t.strictSame(await cluster.until(Promise.all([kv.increment('k'), kv.getAndSet('k', '7')])), [1, '1']);
});

t.test('a retried operation that had changed nothing does not run after a later one', async (t) => {
  const { cluster, kv } = await losingReplies(t);
  const calls = [kv.listPop('k'), kv.listPush('k', ['later']), kv.listRange('k', 0, -1)];
  t.strictSame(await cluster.until(Promise.all(calls)), [null, 1, ['later']]);
});

t.test('the operations of a round leave a silent node together', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect({ inFlightMax: 2 });
  await cluster.warm(kv);
  const [paused, other] = await cluster.ownersOf('k');
  for (const node of cluster.nodes)
    node.script = (request) => {
      if (request.key === 'k') request.result({ length: 1 });
      else cluster.clock.setTimer(40, () => request.absent());
      return true;
    };
  paused!.isPaused = true;
  // It keeps the second operation out of the window for a while.
  void kv.get((await cluster.keysOf(other!, 1))[0]!);
  const calls = Promise.all([settled(kv.append('k', 'a')), kv.append('k', 'b')]);
  await cluster.pass(SILENCE_MS + 20);
  paused!.resume();
  t.strictSame(await cluster.run(calls), [1, 1]);
});

t.test('operations without request ids keep their order beside a transaction', async (t) => {
  const cluster = await Cluster.formed();
  const [kv, rival] = [
    await connected(cluster, 'library', { retries: 0 }),
    await connected(cluster, 'rival'),
  ];
  rival.pinTo((await cluster.until(kv.owners('k'))).owners[1]!.name);
  const lock = () =>
    rival.eval("redis.call('PEXPIRE', KEYS[1], 1e7) redis.call('INCR', KEYS[2])", { keys: ['k', 'other'] });
  const olds: Promise<string | null>[] = [];
  for (let i = 0; i < 40; i++) olds.push(kv.getAndSet('k', `${i + 1}`));
  await cluster.until(Promise.all([lock().then(lock).then(lock), ...olds]));
  t.strictSame(
    (await Promise.all(olds)).map(Number),
    olds.map((_, i) => i),
  );
});

t.test('a write that is too long for an atomic operation keeps its place', async (t) => {
  const workLimits = { loopSteps: 2000, atomicSteps: 10_000 };
  const cluster = await Cluster.formed({ nodes: ['a'], options: { workLimits } });
  const kv = await connected(cluster);
  for (let i = 0; i < 40; i++) await cluster.until(kv.listPush('k', Array(50).fill('x')));
  const calls = [kv.listDelete('k', 'x'), kv.listPush('k', ['x']), kv.listRange('k', 0, -1)];
  t.strictSame(await cluster.until(Promise.all(calls)), [2000, 1, ['x']]);
});

t.test('no operation overtakes one that waits for a transaction', async (t) => {
  const cluster = await Cluster.formed();
  const [kv, rival] = [await connected(cluster), await connected(cluster, 'rival')];
  const pause = () =>
    new Promise<void>((resolve) => cluster.clock.setTimer(cluster.random.below(8), resolve));
  const repeat = async (call: () => Promise<unknown>) => {
    for (let i = 0; i < 12; i++) await call().then(pause);
  };
  const lock = () =>
    rival.eval("redis.call('PEXPIRE', KEYS[1], 1e7) redis.call('INCR', KEYS[2])", { keys: ['k', 'other'] });
  const sums: Promise<number>[] = [];
  const increment = () => sums[sums.push(kv.increment('k')) - 1]!;
  await cluster.until(Promise.all([repeat(lock), ...Array.from({ length: 20 }, () => repeat(increment))]));
  t.strictSame(
    await Promise.all(sums),
    sums.map((_, i) => i + 1),
  );
});

t.test('scripts on one key share transactions, and keep their order', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const script = kv.script(`
    if ARGV[1] == 'long' then for i = 1, 3e6 do end end
    if ARGV[1] == 'undeclared' then redis.call('INCR', 'other') end
    local n = redis.call('INCR', KEYS[1])
    if ARGV[1] == 'fails' then error('after its write') end
    return n`);
  const check = async (key: string, special?: string) => {
    const calls = Array.from({ length: 80 }, (_, i) => (i === 20 && special) || '');
    const startMs = cluster.clock.monotonicMs();
    const runs = calls.map((arg) =>
      script.run({ keys: [key], args: [arg] }).catch(({ code }: KvError) => code),
    );
    const expected = calls.map((arg, i) => (arg === 'fails' ? 'SCRIPT_FAILED' : i + 1));
    t.strictSame(await cluster.until(Promise.all(runs)), expected, key);
    return cluster.clock.monotonicMs() - startMs;
  };

  const tookMs = await check('short scripts');
  t.ok(tookMs < 80, `they took ${tookMs} ms`);
  for (const special of ['long', 'undeclared', 'fails']) await check(`one script: ${special}`, special);

  const { transactionProblem } = AdmissionControl.prototype;
  let scripts = 0;
  AdmissionControl.prototype.transactionProblem = () =>
    ++scripts % 23 === 0 && scripts < 150 ? definite('BUSY', 'the node is full') : undefined;
  await check('a node answers BUSY').finally(() => {
    AdmissionControl.prototype.transactionProblem = transactionProblem;
  });

  for (const node of cluster.names) cluster.crash(node);
  await cluster.until(Promise.all(cluster.names.map((node) => cluster.start(node))));
  await cluster.settled();
  await check('the nodes have lost the script');
});

t.test(
  'a node of 0.8.0 gets one script on a key at a time, for longer than the default timeout',
  async (t) => {
    const cluster = new ScriptedCluster();
    const kv = await cluster.connect();
    await cluster.warm(kv);
    let running = 0;
    for (const node of cluster.nodes)
      node.script = (request) => {
        const reply = toBytes(`:${++running}\r\n`);
        cluster.clock.setTimer(100, () => {
          running--;
          request.result({ reply });
        });
        return true;
      };
    const runs = Array.from({ length: 30 }, () => kv.eval('return 1', { keys: ['k'] }));
    t.strictSame(await cluster.run(Promise.all(runs)), Array(30).fill(1));
  },
);
