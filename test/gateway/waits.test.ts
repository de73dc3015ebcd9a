/** What each kind of client may wait for, and for how long (`src/docs/waits.md`). Every request of a table meets the same obstacle. */

import t, { type Test } from 'tap';
import { latin1, toBytes } from '../../src/base/bytes.ts';
import { ClientScheduler } from '../../src/gateway/client-scheduler.ts';
import { Lane } from '../../src/replication/coordinator/admission/line.ts';
import type { RemotePeer } from '../../src/replication/peer.ts';
import { PACE } from '../../src/storage/space/eviction-notice.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { Resolver } from '../../src/transactions/resolver.ts';
import { CHANGE, COMMAND, EVAL, FLAG_PATIENT } from '../../src/wire/message-type.ts';
import { show } from '../clients/resp-reply.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { answerOf, HttpRig } from './http/rig.ts';

const REQUESTS = ['get', 'set', 'append', 'hlen', 'reader', 'writer'] as const;
const CLIENTS = ['redis', 'forwarded', 'http', 'http-timeout', 'native', 'patient'] as const;
const TIMEOUT_MS = 2000;
/** Large enough to need a reservation. */
const VALUE = 'v'.repeat(20_000);
const READER = "return redis.call('GET', KEYS[1])";
const WRITER = "return redis.call('GETSET', KEYS[1], 'w')";

/** Sends the request, and resolves with the code of its error, if any. */
type Send = () => Promise<unknown>;
type Connect = (
  cluster: Cluster,
  request: (typeof REQUESTS)[number],
  key: string,
  extra?: number,
) => Promise<Send>;

const connect: Record<(typeof CLIENTS)[number], Connect> = {
  async redis(cluster, request, key) {
    const client = await RespClient.connect(cluster, 'a');
    const words = {
      get: ['GET', key],
      set: ['SET', key, 'w'],
      append: ['APPEND', key, 'w'],
      hlen: ['HLEN', key],
      reader: ['EVAL_RO', READER, '1', key],
      writer: ['EVAL', WRITER, '1', key],
    }[request];
    return async () => /^-(\w+)/.exec(show((await client.pipeline([words]))[0]!))?.[1];
  },
  async http(cluster, request, key, timeoutMs) {
    const query = timeoutMs === undefined ? '' : `?timeout=${timeoutMs}ms`;
    const gateway = new HttpRig(cluster).gateway('a');
    const transaction = (...operations: object[]) => ({
      line: 'POST /v1/txn',
      body: JSON.stringify({ operations }),
    });
    const { line, ...options } = {
      get: { line: `GET /v1/kv/${key}` },
      set: { line: `PUT /v1/kv/${key}`, body: 'w' },
      append: { line: `PUT /v1/kv/${key}`, body: 'w', headers: { 'if-match': '*' } },
      hlen: { line: `GET /v1/kv/${key}` },
      reader: transaction({ op: 'get', key }),
      writer: transaction({ op: 'get', key }, { op: 'set', key, value: 'w' }),
    }[request];
    return async () => {
      const answer = await answerOf(gateway, line + query, options);
      return answer.status < 300 ? undefined : answer.json().code;
    };
  },
  async native(cluster, request, key, flags = 0) {
    const client = cluster.client('a');
    const { outbox } = (await cluster.until(client.connect()))!;
    // A connection's first bytes select its protocol, and wait for no time slice.
    await cluster.until(client.get('unset'));
    const begin = outbox.begin.bind(outbox);
    outbox.begin = (type, own, ...rest) => begin(type, own | flags, ...rest);
    const [budget, keys] = [TIMEOUT_MS, [toBytes(key)]];
    const send = {
      get: () => client.get(key, { budgetMs: budget }),
      set: () => client.set(key, 'w', { budgetMs: budget }),
      append: () => client.call(CHANGE, { op: 'append', value: toBytes('w'), budget }, key),
      hlen: () => client.call(COMMAND, { command: 'hlen', args: keys, budget }),
      reader: () => client.call(EVAL, { source: toBytes(READER), keys, args: [], readOnly: true, budget }),
      writer: () => client.call(EVAL, { source: toBytes(WRITER), keys, args: [], budget }),
    }[request];
    return () => send().then((answer) => (answer.kind === 'error' ? answer.code : undefined));
  },
  forwarded: (...args) => connect.redis(...args),
  'http-timeout': (cluster, request, key) => connect.http(cluster, request, key, TIMEOUT_MS),
  patient: (cluster, request, key) => connect.native(cluster, request, key, FLAG_PATIENT),
};

/** One connection and one key for each cell. Node `a` forwards the atomic operations on the keys of `forwarded`. */
async function prepare(t: Test) {
  const cluster = await Cluster.formed();
  cluster.network.pieceBytesMax = 0;
  const admin = await RespClient.connect(cluster, 'b');
  const { service } = cluster.machine('a').node!.host!;
  const { coordinator } = service.reads;
  const target = coordinator.placement.owners(0).find(({ name }) => name === 'c') as RemotePeer;
  t.intercept(coordinator, 'hasContendedKeys', { value: true });
  coordinator.forwardingTargetOf = (key) => (latin1(key.key()).startsWith('forwarded') ? target : undefined);
  const cells: { key: string; send: Send }[] = [];
  for (const client of CLIENTS)
    for (const request of REQUESTS) {
      const key = `${client}.${request}`;
      await (request === 'hlen' ? admin.run('HSET', key, 'f', 'v') : admin.run('SET', key, VALUE));
      cells.push({ key, send: await connect[client](cluster, request, key) });
    }

  /**
   * Sends all requests. One that succeeds `passes` at once, `waits` for less than the timeout, or `outlasts` it.
   * @returns for each client, the outcomes in the order of `REQUESTS`.
   */
  const sendAll = async () => {
    const startMs = cluster.clock.monotonicMs();
    const outcomeOf = (code: unknown) => {
      const seconds = Math.round((cluster.clock.monotonicMs() - startMs) / 1000);
      if (code !== undefined) return `${String(code).replace('QUORUM_', '')}@${seconds}s`;
      if (seconds === 0) return 'passes';
      return seconds * 1000 < TIMEOUT_MS ? 'waits' : 'outlasts';
    };
    const all = await Promise.all(cells.map(({ send }) => send().then(outcomeOf)));
    const { length } = REQUESTS;
    return Object.fromEntries(
      CLIENTS.map((name, i) => [name, all.slice(i * length, (i + 1) * length).join(' ')]),
    );
  };
  const after = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve));

  /** Every key gets an intent for `intentMs`. A request that meets one waits for `ms`. */
  const holdKeys = async (ms: number, intentMs = ms) => {
    const [{ release }, { clear }] = [Steps.prototype, Resolver.prototype];
    const [released, cleared] = [after(intentMs), after(ms)];
    const undoRelease = patch(Steps.prototype, {
      release(...args) {
        return released.then(() => release.apply(this, args));
      },
    });
    t.teardown(
      patch(Resolver.prototype, {
        clear(...args) {
          return released.then(() => clear.apply(this, args)).finally(() => cleared);
        },
      }),
    );
    void admin.pipeline([['MULTI'], ...cells.map(({ key }) => ['EXPIRE', key, '1000']), ['EXEC']]);
    await cluster.run(50);
    void released.then(undoRelease);
  };

  /** Replies to `a` take longer than a timeout, while other requests keep succeeding. */
  const slowDown = async () => {
    const other = cluster.client('a');
    const step = (delayMs: number) => {
      for (const name of ['b', 'c']) cluster.network.setDelayOneWay(name, 'a', [delayMs, delayMs]);
      void other.set(`other${cluster.clock.monotonicMs()}`, 'v', { budgetMs: 10_000 });
      void other.get('unset', { budgetMs: 10_000 });
      cluster.clock.setTimer(100, () => step(Math.min(delayMs + 100, 2300)));
    };
    step(0);
    await cluster.run(2500);
  };
  return { cluster, service, coordinator, sendAll, after, holdKeys, slowDown };
}

/** @param expected by groups of clients. @param meet sets the obstacle up, and sends the requests. */
function table(
  obstacle: string,
  expected: Record<string, string>,
  meet: (rig: Awaited<ReturnType<typeof prepare>>, t: Test) => Promise<{ outcomes: Promise<unknown> }>,
) {
  t.test(obstacle, async (t) => {
    const rig = await prepare(t);
    const { outcomes } = await meet(rig, t);
    const rows = Object.entries(expected).flatMap(([names, row]) =>
      names.split(' ').map((name) => [name, row]),
    );
    t.strictSame(await rig.cluster.until(outcomes), Object.fromEntries(rows));
  });
}

table(
  'the input waits 3 s for a time slice',
  {
    'redis forwarded': 'outlasts outlasts outlasts outlasts outlasts outlasts',
    'http http-timeout': 'passes passes passes passes passes passes',
    'native patient': 'BUSY@3s BUSY@3s TIMEOUT@3s BUSY@3s BUSY@3s BUSY@3s',
  },
  async ({ sendAll, after }, t) => {
    t.intercept(ClientScheduler.prototype, 'mustWait', { value: true });
    t.capture(ClientScheduler.prototype, 'wait', (proceed) => void after(3000).then(() => proceed(3000)));
    return { outcomes: sendAll() };
  },
);

table(
  'the line stands still for 5 s',
  {
    'redis forwarded http': 'outlasts outlasts outlasts outlasts outlasts outlasts',
    'http-timeout': 'BUSY@1s BUSY@1s BUSY@1s BUSY@1s BUSY@1s BUSY@1s',
    'native patient': 'BUSY@1s BUSY@1s waits waits waits waits',
  },
  async ({ sendAll, after }, t) => {
    const shut = [
      t.capture(Lane.prototype, 'admits', () => false),
      t.intercept(Lane.prototype, 'readyPlace', { value: Infinity }),
    ];
    void after(5000).then(() => {
      for (const each of shut) each.restore();
    });
    return { outcomes: sendAll() };
  },
);

table(
  'writes to a cache are stopped for 5 s',
  {
    'redis forwarded http': 'passes outlasts outlasts passes passes outlasts',
    'http-timeout native patient': 'passes waits waits passes passes waits',
  },
  async ({ coordinator, sendAll, after }) => {
    const { cache } = coordinator.admission;
    cache.follow({ has: () => true, pace: () => PACE.stopped });
    void after(5000).then(() => cache.follow(undefined));
    return { outcomes: sendAll() };
  },
);

table(
  'the memory for clients is used up for 5 s',
  {
    'redis forwarded http': 'outlasts passes passes passes outlasts outlasts',
    'http-timeout native patient': 'BUSY@2s passes passes passes BUSY@2s BUSY@2s',
  },
  async ({ service, sendAll, after }) => {
    const { ledger } = service.memory;
    ledger.unsent += 2 * ledger.limitBytes;
    void after(5000).then(() => {
      ledger.unsent -= 2 * ledger.limitBytes;
    });
    return { outcomes: sendAll() };
  },
);

table(
  'a transaction holds the keys for 12 s',
  {
    'redis forwarded http patient': 'outlasts passes outlasts outlasts outlasts outlasts',
    'http-timeout native': 'TIMEOUT@2s passes TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s',
  },
  async ({ sendAll, holdKeys }) => {
    await holdKeys(12_000);
    return { outcomes: sendAll() };
  },
);

table(
  'the replicas are slow',
  {
    'redis forwarded http': 'outlasts outlasts outlasts outlasts outlasts outlasts',
    'http-timeout native patient': 'TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s',
  },
  async ({ sendAll, slowDown }) => {
    await slowDown();
    return { outcomes: sendAll() };
  },
);

table(
  'the node is full after a wait for held keys',
  {
    'redis forwarded http http-timeout native patient': 'BUSY@1s passes BUSY@1s BUSY@1s waits waits',
  },
  async ({ coordinator, sendAll, after, holdKeys }, t) => {
    await holdKeys(1000);
    void after(500).then(() => t.intercept(coordinator, 'isFull', { value: true }));
    return { outcomes: sendAll() };
  },
);

table(
  'the load limit is reached after a wait for held keys',
  {
    'redis forwarded http http-timeout native patient': 'waits passes waits waits waits waits',
  },
  async ({ coordinator, sendAll, after, holdKeys }) => {
    await holdKeys(1000);
    void after(500).then(() => {
      coordinator.admission.readLoad.isOn = () => true;
      coordinator.admission.readLoad.admits = () => false;
    });
    return { outcomes: sendAll() };
  },
);

table(
  'the replicas are slow after a wait for held keys',
  {
    'redis http': 'outlasts passes outlasts outlasts outlasts outlasts',
    forwarded: 'outlasts passes passes outlasts outlasts outlasts',
    'http-timeout native': 'TIMEOUT@2s passes TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s TIMEOUT@2s',
    patient: 'TIMEOUT@5s passes TIMEOUT@5s TIMEOUT@5s TIMEOUT@5s TIMEOUT@5s',
  },
  async ({ cluster, sendAll, holdKeys, slowDown }) => {
    await holdKeys(3000, 150);
    const outcomes = sendAll();
    await cluster.run(300);
    await slowDown();
    return { outcomes };
  },
);
