/** A revocation must also reach a user whose request never ends, or who keeps the node busy. */

import t from 'tap';
import { toBytes } from '../../../src/base/bytes.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { AccessRig, outcomeOf } from './rig.ts';

const STREAMS = ['/v1/cluster/events', '/v1/overview/events'];

for (const [target, rule] of STREAMS.flatMap(
  (path) =>
    [
      [path, 'off'],
      [path, '-quoral|status'],
    ] as const,
)) {
  t.test(`the stream ${target} ends after the rule ${rule}`, async (t) => {
    const rig = await AccessRig.formed({ nodes: ['a'] });
    const { cluster } = rig;
    await rig.setUser('app', 'on >one +@all');
    const gateway = rig.http.gateway('a');
    const { body } = await cluster.until(
      gateway.onRequest({
        method: 'GET',
        target,
        headers: { host: '127.0.0.1:8400', authorization: 'Bearer app:one' },
        remote: 'client:1',
        client: new TestHttpClient(),
        readBody: async () => new Uint8Array(0),
      }),
    );
    let hasEnded = false;
    void (async () => {
      for await (const _ of body);
      hasEnded = true;
    })();
    await cluster.run(3000);
    t.strictSame([hasEnded, gateway.listeners], [false, 1]);
    await rig.setUser('app', rule);
    await cluster.run(2000);
    t.strictSame([hasEnded, gateway.listeners], [true, 0]);
  });
}

t.test('a user that keeps a node at its request limit loses its access too', async (t) => {
  const requestsMax = 4;
  const rig = await AccessRig.formed({ options: { requestsMax } });
  const { cluster } = rig;
  await rig.setUser('app', 'on >one +@all ~*');
  const session = await rig.logIn('app', 'one', 'c');
  const outcomes = new Set<string>();
  const load = async (key: Uint8Array): Promise<void> => {
    while (!outcomes.has('AUTH_REQUIRED')) {
      const outcome = await outcomeOf(session.write(key, key));
      outcomes.add(outcome);
      if (outcome !== 'ok') await new Promise<void>((resolve) => cluster.clock.setTimer(0.1, resolve));
    }
  };
  for (let i = 0; i < 2 * requestsMax; i++) void load(toBytes(`k${i}`));
  await cluster.run(100);
  t.ok(rig.service('c').isFull);
  await rig.setUser('app', 'off');
  await cluster.run(2000);
  t.ok(outcomes.has('AUTH_REQUIRED'));
});

t.test('a change holds on the other members as soon as it is acknowledged', async (t) => {
  const rig = await AccessRig.formed();
  const { cluster } = rig;
  const remove = () => cluster.until(rig.root().users().remove(['app']));
  const changes: [title: string, change: () => Promise<unknown>, read: string, login: string][] = [
    ['fewer keys', () => rig.setUser('app', 'resetkeys ~other'), 'PERMISSION_DENIED', 'ok'],
    ['fewer commands', () => rig.setUser('app', '-get'), 'PERMISSION_DENIED', 'ok'],
    ['a new password', () => rig.setUser('app', 'resetpass >two'), 'ok', 'AUTH_FAILED'],
    ['disabled', () => rig.setUser('app', 'off'), 'AUTH_REQUIRED', 'AUTH_FAILED'],
    ['deleted', remove, 'AUTH_REQUIRED', 'AUTH_FAILED'],
  ];
  const check = async (state: string) => {
    for (const [title, change, ...expected] of changes) {
      await rig.setUser('app', 'reset on >one +@all ~*');
      const session = await rig.logIn('app', 'one', 'c');
      await change();
      const read = outcomeOf(session.execute(toBytes('k'), { op: 'get' }));
      const login = await rig.tryLogIn('app', 'one', 'c');
      t.strictSame([await cluster.until(read), login], expected, `${title}, ${state}`);
    }
  };
  await check('all members up');
  cluster.pause('b');
  await check('b stalled');
  cluster.resume('b');
  await cluster.run(5000);
  cluster.disk('c').failure = 'EIO';
  await rig.outcome(rig.root().write(toBytes('k'), toBytes('v')));
  await cluster.run(2000);
  await check("c's storage failed");
});
