/** What `transaction` sends, and what it sends again, against scripted nodes. */
import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import type { Transaction } from '../../src/client/recipes/transaction.ts';
import { pause } from '../../src/ports/pause.ts';
import { GET, TRANSACT } from '../../src/wire/message-type.ts';
import { bodyOf, type Received, ScriptedCluster } from './scripted-cluster.ts';

/** The nodes answer the n-th TRANSACT with the n-th script. */
async function scripted(...scripts: ((request: Received) => void)[]) {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  const sent: Received[] = [];
  for (const node of cluster.nodes)
    node.script = (request) => {
      if (request.type !== TRANSACT) return false;
      scripts[sent.push(request) - 1]?.(request);
      return true;
    };
  return { cluster, kv, sent };
}

const copy = async (tx: Transaction) => tx.set('to', String(await tx.get('from')));
const commit = (request: Received) => request.result({ results: [] });

for (const [code, script] of Object.entries({
  QUORUM_TIMEOUT: (request: Received) => request.error('QUORUM_TIMEOUT', false),
  CONNECTION_LOST: (request: Received) => request.node.drop(),
  PROTOCOL: (request: Received) => request.result({ failed: 7 }),
  TIMEOUT: () => {},
}))
  t.test(`a commit that ends with ${code} may have happened, and is not sent again`, async (t) => {
    const { cluster, kv, sent } = await scripted(script, commit);
    const error = await cluster.failure<KvError>(kv.transaction(copy, { timeoutMs: 700 }));
    t.strictSame([error.code, error.definite, sent.length], [code, false, 1]);
  });

t.test('a commit is sent again after a definite error, or if it writes nothing', async (t) => {
  const refused = await scripted((request) => request.error('BUSY', true), commit);
  await refused.cluster.run(refused.kv.transaction(copy));
  const lost = await scripted((request) => request.node.drop(), commit);
  await lost.cluster.run(lost.kv.transaction((tx) => tx.get('from')));
  t.strictSame([refused.sent.length, lost.sent.length], [2, 2]);
});

t.test(
  'after a conflict, the client asks for its keys until it has them, or the request fails',
  async (t) => {
    const conflict = (request: Received) => request.result({ failed: 0 });
    const { cluster, kv, sent } = await scripted(
      conflict,
      (request) => request.result({ waited: true }),
      (request) => request.result({ waited: false, reservation: 7 }),
      conflict,
      (request) => request.error('BUSY', true),
      commit,
    );
    await cluster.run(kv.transaction(copy));
    t.strictSame(
      sent.map(bodyOf).map(({ reserve, reservation }) => (reserve ? 'reserve' : (reservation ?? 'commit'))),
      ['commit', 'reserve', 'reserve', 7, 'reserve', 'commit'],
    );
    t.equal(sent[3]!.node, sent[2]!.node);
  },
);

t.test(
  'a commit that timed out without effect is not hurried, but reserves its keys and runs again',
  async (t) => {
    const { cluster, kv, sent } = await scripted(
      (request) => cluster.clock.setTimer(1100, () => request.error('QUORUM_TIMEOUT', true)),
      (request) => cluster.clock.setTimer(5100, () => request.error('QUORUM_TIMEOUT', true)),
      (request) => request.result({ waited: false, reservation: 7 }),
      commit,
    );
    const hurried = await cluster.failure(kv.transaction(copy, { timeoutMs: 2000 }));
    t.matchStrict(hurried, { code: 'QUORUM_TIMEOUT', definite: true });
    const done = kv.transaction(copy);
    await cluster.pass(5100);
    await cluster.run(done);
    t.strictSame(
      sent.map((request) => bodyOf(request).reservation),
      [undefined, undefined, undefined, 7],
    );
  },
);

t.test('reads use a majority where the default R is smaller', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 5, replicas: 5 });
  cluster.config = { ...cluster.config, readQuorum: 1 };
  const kv = await cluster.connect();
  await cluster.failure(kv.transaction(copy));
  t.strictSame(
    cluster.received.filter(({ type }) => type === GET).map(({ quorum }) => quorum),
    [3],
  );
});

t.test('a transaction that never gets its reservation commits without one', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  let commits = 0;
  for (const node of cluster.nodes)
    node.script = (request) => {
      if (request.type !== TRANSACT) return false;
      if (bodyOf(request).reserve) cluster.clock.setTimer(250, () => request.result({ waited: true }));
      else request.result(++commits === 1 ? { failed: 0 } : { results: [] });
      return true;
    };
  await cluster.run(kv.transaction(copy, { timeoutMs: 4000 }));
  t.equal(commits, 2);
});

t.test('the third conflict asks for a claim, unless the callback would outlast it', async (t) => {
  const conflict = (request: Received) => request.result({ failed: 0 });
  // Like an older node, it ignores the field.
  const grant = (request: Received) => request.result({ waited: false, reservation: 7 });
  for (const runMs of [10, 1000]) {
    const { cluster, kv, sent } = await scripted(conflict, grant, conflict, grant, conflict, grant, commit);
    await cluster.run(kv.transaction((tx) => copy(tx).then(() => pause(cluster.clock, runMs))));
    const bodies = sent.map(bodyOf);
    t.equal(
      bodies.findIndex(({ claim }) => claim),
      runMs === 10 ? 5 : -1,
    );
    t.equal(bodies[6]!.claimed, undefined);
  }
});
