/** `transaction` beside continuous plain writes, and the bounds of the claims that hold those back. */
import t from 'tap';
import { CLAIMED_KEYS_MAX } from '../../src/base/limits.ts';
import type { Transaction } from '../../src/client/recipes/transaction.ts';
import { pause } from '../../src/ports/pause.ts';
import { HELLO, TRANSACT } from '../../src/wire/message-type.ts';
import { SecuredRig } from '../gateway/redis/secured-rig.ts';
import { Cluster } from '../support/cluster.ts';
import { sampleOf } from '../support/long.ts';
import { add, bytes, type Session, sessionOn } from '../transactions/rig.ts';
import { connected, outcome } from './on-cluster.ts';

const HOT = bytes('hot');

const WRITES: Record<string, (session: Session) => Promise<unknown>> = {
  sets: (session) => session.write(HOT, bytes('1')),
  increments: (session) => session.execute(HOT, { op: 'increment', by: '1' }),
  'transactions on one key': (session) =>
    session.transact({ keys: [HOT], run: (view) => add(view, 'hot', 1) }),
};

const CALLBACKS: Record<string, (tx: Transaction) => Promise<unknown>> = {
  'one key': async (tx) => tx.set('hot', String(Number(await tx.get('hot')) + 1)),
  'two keys': async (tx) => tx.set('copy', String(await tx.get('hot'))),
  'only reads': (tx) => tx.getMany(['hot', 'copy']),
};

for (const [name, write] of sampleOf(Object.entries(WRITES), 3))
  t.test(
    `a transaction commits beside continuous ${name} on all nodes, and none of those fails`,
    async (t) => {
      const cluster = await Cluster.formed({ delayMs: [2, 4] });
      const kv = await connected(cluster);
      let isWriting = true;
      const writers = cluster.names.map(async (node) => {
        const session = sessionOn(cluster, node);
        while (isWriting) await write(session);
      });
      for (const [shape, callback] of Object.entries(CALLBACKS)) {
        const slowly = (tx: Transaction) => callback(tx).then(() => pause(cluster.clock, 40));
        t.equal(await outcome(cluster, kv.transaction(slowly, { attempts: 10 })), undefined, shape);
      }
      isWriting = false;
      await cluster.until(Promise.all(writers));
    },
  );

t.test('a claim is bounded', async (t) => {
  const rig = await SecuredRig.formed(['a', 'b', 'c']);
  const { cluster } = rig;
  const logIn = async (username: string, rules = '~* +@all', node = 'b') => {
    await rig.user(username, rules, node);
    const client = cluster.client(node);
    const password = `secret-of-${username}`;
    await cluster.until(
      client.call(HELLO, { protocol: 1, role: 'client', fieldTtls: true, username, password }),
    );
    return client;
  };
  const claim = (client: typeof owner, ...keys: string[]) =>
    cluster.until(client.call(TRANSACT, { reserve: keys.map(bytes), claim: true }));
  /** In virtual time, rounded. */
  const secondsOf = async (request: () => Promise<unknown>) => {
    const startMs = cluster.clock.monotonicMs();
    await request();
    return Math.round((cluster.clock.monotonicMs() - startMs) / 1000);
  };
  const heldSeconds = (key: string) => secondsOf(() => rig.admin.run('SET', key, 'v'));
  const [owner, elsewhere] = [await logIn('owner'), await logIn('elsewhere', '~* +@all', 'c')];
  const commit = (client: typeof owner, key: string, reservation?: unknown) => {
    const operations = [{ key: bytes(key), op: 'delete' }];
    return cluster.until(client.call(TRANSACT, { operations, reservation, claimed: true }));
  };

  await claim(owner, 'abandoned');
  t.equal(await secondsOf(() => commit(elsewhere, 'abandoned')), 0, 'its commit passes on any node');
  t.equal(await heldSeconds('abandoned'), 1, 'it expires');

  const grant = await claim(owner, 'committed');
  await commit(owner, 'committed', 'body' in grant ? grant.body.reservation : undefined);
  t.equal(await heldSeconds('committed'), 0, 'it ends with its commit');

  for (const [i, rules] of ['%R~* +@all', '~* +@read'].entries()) {
    await claim(await logIn(`reader${i}`, rules), `read${i}`);
    t.equal(await heldSeconds(`read${i}`), 0, `a user with ${rules} gets none`);
  }

  await claim(owner, ...Array.from({ length: CLAIMED_KEYS_MAX }, (_, i) => `many${i}`));
  await claim(owner, 'excess');
  t.strictSame([await heldSeconds('excess'), await heldSeconds('many0')], [0, 1], 'its keys are limited');

  await claim(owner, 'closed');
  owner.close();
  t.equal(await heldSeconds('closed'), 0, 'it ends with its connection');
});
