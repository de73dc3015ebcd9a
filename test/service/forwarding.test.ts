/** Forwarding of atomic operations between nodes, over a stub coordinator with one key. */

import t from 'tap';
import { definite, indefinite, type KvError } from '../../src/base/errors.ts';
import { EXPIRY_MS_MAX } from '../../src/base/limits.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { encodeValue } from '../../src/collections/collection.ts';
import type { KeyState } from '../../src/ops/key-view.ts';
import type { Operation } from '../../src/ops/table.ts';
import type { AtomicOperation } from '../../src/replication/atomic/operation.ts';
import { RequestMeter } from '../../src/replication/coordinator/request-meter.ts';
import type { Coordinator } from '../../src/replication/coordinator.ts';
import type { RemotePeer } from '../../src/replication/peer.ts';
import { ReplyTimes } from '../../src/replication/reply-times.ts';
import { RoundTrips } from '../../src/replication/round-trips.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import type { KeyRef } from '../../src/ring/key-ref.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { type Execution, Executor } from '../../src/service/execution/executor.ts';
import { CHANGES } from '../../src/service/execution/forwarded-batch.ts';
import { Forwarding } from '../../src/service/execution/forwarding.ts';
import { ReceiptForwarder } from '../../src/service/execution/receipt-forwarder.ts';
import { Members } from '../../src/transactions/contention/members.ts';
import { CONTEND } from '../../src/transactions/contention/rpcs.ts';
import { Inquiries } from '../../src/transactions/forwarding/inquiries.ts';
import { type Body, decodeBody, encodeBody } from '../../src/wire/body.ts';
import { requestIdSchema } from '../../src/wire/request-id.ts';
import { parse } from '../../src/wire/schema.ts';
import { callOver, serveRpc } from '../support/peer-rpcs.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const KEY = new TextEncoder().encode('n');
const COUNT = { op: 'increment', by: '1' } as const;
const NO_REPLY = indefinite('TIMEOUT', 'no reply');
const VERSION = { time: 7, node: 2 };

interface Node {
  readonly clock: VirtualClock;
  readonly forwarding: Forwarding;
  /** Resolves with the result. */
  write(operation?: Operation, execution?: Partial<Execution>): Promise<Body>;
  /** The operations that this node has executed itself. */
  readonly operations: AtomicOperation[];
  value(): string;
}

/** @param better how the forwarding target replies; undefined: there is no target. */
async function node(better?: (body: Body) => Promise<Body>, { isRefusing = false } = {}): Promise<Node> {
  const clock = new VirtualClock();
  const operations: AtomicOperation[] = [];
  let held: KeyState = { value: undefined, expiryMs: 0 };
  const replyTimes = new ReplyTimes(clock);
  const place = {
    // It answers probes, but opens no session, so the sender makes no inquiries.
    call: callOver(async (type, body) => {
      if (type === CHANGES.type) return better!(body);
      replyTimes.onFrame();
      if (type === CONTEND.type) return {};
      throw NO_REPLY;
    }),
    isLive: true,
    replyTimes,
  } as unknown as RemotePeer;
  const coordinator = {
    noteContention() {},
    hasContendedKeys: better !== undefined,
    forwardingTargetOf: () => place,
    roundTrips: new RoundTrips(),
    stampClock: () => ({ physical: 0, logical: 99_999 }),
    meter: new RequestMeter(clock),
    executeAtomic(_key: KeyRef, operation: AtomicOperation) {
      operations.push(operation);
      if (isRefusing) return operation.onRefused!();
      held = operation.apply({ ...held, version: VERSION }, clock.wallMs()) ?? held;
      operation.onDone(VERSION, true);
    },
  } as unknown as Coordinator;
  const executor = new Executor(clock, await loadKeyHasher(), coordinator);
  const random = new SeededRandom(1);
  const members = new Members({
    name: 'b',
    clock,
    roundTrips: coordinator.roundTrips,
    peers: () => [],
    isSlow: () => false,
  });
  const forwarder = new ReceiptForwarder(executor, random, new Inquiries(clock, random, members));
  const forwarding = new Forwarding(executor, forwarder);
  const write: Node['write'] = async (operation = COUNT, execution = {}) =>
    (await forwarding.write(KEY, operation, { terms: NODE_TERMS, timeoutMs: 0, ...execution })).result;
  return {
    clock,
    write,
    forwarding,
    operations,
    value: () => new TextDecoder().decode(held.value && encodeValue(held.value)),
  };
}

const failing =
  (error: KvError, bodies: Body[] = []) =>
  async (body: Body) => {
    bodies.push(body);
    throw error;
  };

t.test('a batch with a malformed operation is refused', async (t) => {
  const { forwarding } = await node();
  await t.rejects(serveRpc(forwarding, CHANGES.type, { key: KEY, changes: [null] }), { code: 'BAD_REQUEST' });
});

t.test('each forwarded operation has its own result or error', async (t) => {
  const { forwarding, value } = await node();
  const changes = [COUNT, { op: 'append', value: Uint8Array.of(120) }, COUNT, { op: 'unheard of' }];
  const { answers } = await serveRpc(forwarding, CHANGES.type, {
    key: KEY,
    changes,
    request: [9, 1, 1, 5, false],
  });
  t.matchStrict(answers, [{ value: '1' }, { length: 2 }, { code: 'BAD_REQUEST' }, { code: 'BAD_REQUEST' }]);
  t.equal(value(), '1x');
});

t.test(
  'waiting operations are forwarded together, stamped for the fast path when the target offers it',
  async (t) => {
    const bodies: Body[] = [];
    const { write, operations } = await node(async (body) => {
      bodies.push(body);
      return {
        version: [500, 2],
        fast: true,
        answers: (body.changes as Body[]).map(({ op }) => ({ version: [500, 2], value: op })),
      };
    });
    const answers = await Promise.all([1, 2, 3].map(() => write()));
    t.strictSame(
      answers,
      [1, 2, 3].map(() => ({ value: 'increment' })),
    );
    await write();
    const sent = bodies.map((body) => ({
      size: (body.changes as Body[]).length,
      ...parse(requestIdSchema, body.request),
    }));
    t.matchStrict(sent, [
      { size: 3, sequence: 1, acknowledged: 1, stamp: 100_000, isRetry: false },
      { size: 1, sequence: 2, acknowledged: 2, stamp: 500, isRetry: false },
    ]);
    t.strictSame(operations, []);
  },
);

t.test('after a definite failure the batch runs here without an id', async (t) => {
  const { write, operations } = await node(failing(definite('BUSY', 'overloaded')));
  t.matchStrict(await write(), { value: '1' });
  t.equal(operations[0]!.request, undefined);
});

t.test('without a reply the batch is retried here under the same request id', async (t) => {
  const bodies: Body[] = [];
  const { write, operations } = await node(failing(NO_REPLY, bodies));
  t.matchStrict(await write(), { value: '1' });
  t.strictSame(operations[0]!.request, { ...parse(requestIdSchema, bodies[0]!.request), isRetry: true });
});

t.test('a refused retry is reported as an unknown outcome', async (t) => {
  const { write } = await node(failing(NO_REPLY), { isRefusing: true });
  const error = await write().catch((each) => each);
  t.strictSame([error.code, error.definite], ['QUORUM_CONTESTED', false]);
});

t.test('after two refusals the batch is sent without an id, and is then never retried', async (t) => {
  const sequences: unknown[] = [];
  const { write, operations } = await node(async (body) => {
    sequences.push(parse(requestIdSchema, body.request)?.sequence);
    if (body.request === undefined) throw NO_REPLY;
    return { refused: true };
  });
  t.equal(await write().catch((error) => error), NO_REPLY);
  t.strictSame([sequences, operations], [[1, 2, undefined], []]);
});

t.test('without a forwarding target the write runs here', async (t) => {
  const { write, operations } = await node();
  t.strictSame([await write(), operations.length], [{ value: '1' }, 1]);
});

/** Two nodes, of which the first forwards to the second. */
async function pair() {
  const target = await node();
  const sizes: number[] = [];
  const sender = await node((body) => {
    sizes.push((body.changes as Body[]).length);
    return serveRpc(target.forwarding, CHANGES.type, decodeBody(encodeBody(body))!);
  });
  return { sender, target, sizes };
}

const EXPIRE = { op: 'expire', expiry: EXPIRY_MS_MAX } as const;
for (const [title, operation, isForwarded] of [
  ['an increment', COUNT, true],
  ['an increment that returns the previous value', { ...COUNT, get: true }, true],
  ['an expiry', EXPIRE, true],
  ['a transaction', { op: 'sequence', operations: [COUNT, EXPIRE] }, true],
  ['a large append', { op: 'append', value: new Uint8Array(5000) }, false],
] as const)
  t.test(`${title} is ${isForwarded ? 'forwarded' : 'not forwarded'}`, async (t) => {
    const { sender, target } = await pair();
    await sender.write(operation);
    t.strictSame([target.operations.length, sender.operations.length], isForwarded ? [1, 0] : [0, 1]);
  });

t.test(
  'a sequence that may end early is cut to the operations and answers that can be forwarded',
  async (t) => {
    const { sender, target } = await pair();
    const answersTo = async (operations: readonly Operation[]) =>
      ((await sender.write({ op: 'sequence', operations, answerBytesMax: 1_000_000 })).answers as Body[])
        .length;
    const append = { op: 'append', value: new Uint8Array(1200) } as const;
    t.equal(await answersTo([append, append, append, append]), 3);
    t.equal(await answersTo(new Array(10).fill({ op: 'get' })), 4);
    t.strictSame([target.value().length, sender.operations.length], [3600, 0]);
    t.equal(await answersTo([{ op: 'append', value: new Uint8Array(5000) }, append]), 2);
    t.equal(sender.operations.length, 1, 'it runs here if its first operation would');
  },
);

t.test(
  'writes that are handed over together leave together, and later ones wait for the reply',
  async (t) => {
    const { sender, sizes } = await pair();
    const together = [sender.write(), sender.write(), sender.write()];
    await Promise.resolve();
    await Promise.all([...together, sender.write(), sender.write()]);
    t.strictSame(sizes, [3, 2]);
  },
);

t.test('a write that needs its own version ends its batch', async (t) => {
  const { sender, target, sizes } = await pair();
  await Promise.all([false, false, true, false].map((wantsVersion) => sender.write(COUNT, { wantsVersion })));
  t.strictSame(
    [sizes, target.operations.map(({ wantsVersion }) => wantsVersion)],
    [
      [3, 1],
      [true, false],
    ],
  );
});

t.test('a version condition fails after an earlier write of the same batch', async (t) => {
  const { sender } = await pair();
  const swap = { op: 'set', value: Uint8Array.of(57), if: [VERSION.time, VERSION.node] } as const;
  await sender.write();
  const results = await Promise.all([sender.write(swap), sender.write(swap)]);
  t.strictSame(results, [{ done: true }, { done: false }]);
});

t.test(
  'results that do not fit in one batch wait for the next, or run here if one alone is too large',
  async (t) => {
    const { sender, target, sizes } = await pair();
    const appendAndGet = { op: 'append', value: Uint8Array.of(1), get: true } as const;
    await target.write({ op: 'set', value: new Uint8Array(7000) });
    const results = await Promise.all([1, 2, 3, 4].map(() => sender.write(appendAndGet)));
    t.strictSame(
      [results.map(({ length }) => length), sizes],
      [
        [7001, 7002, 7003, 7004],
        [4, 2],
      ],
    );
    await target.write({ op: 'set', value: new Uint8Array(20_000) });
    await sender.write(appendAndGet);
    t.strictSame([target.value().length, sender.operations.length], [20_000, 1]);
  },
);

t.test(
  'each write times out at its own deadline, even if the target never replies to the batch',
  async (t) => {
    const silent = await node(() => new Promise(() => {}));
    const said: string[] = [];
    const ask = (name: string, budget: number): void => {
      silent.write(COUNT, { timeoutMs: budget }).then(
        () => said.push(`${name} is done`),
        ({ code, definite }: KvError) => said.push(`${name}: ${code} ${definite}`),
      );
    };
    ask('first', 5000);
    await silent.clock.advanceAsync(0);
    ask('second', 300);
    t.equal(silent.clock.pendingTimers, 2, 'one sweep, and one check of the target');
    await silent.clock.advanceAsync(290);
    t.strictSame(said, []);
    await silent.clock.advanceAsync(200);
    t.strictSame(said, ['second: QUORUM_TIMEOUT true'], 'it had not begun');
    await silent.clock.advanceAsync(5000);
    t.strictSame(said.slice(1), ['first: QUORUM_TIMEOUT false']);
    t.equal(silent.clock.pendingTimers, 0);
  },
);
