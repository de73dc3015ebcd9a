/** The cluster is changed over HTTP, on the virtual network: what is refused is refused as over frames. */

import t from 'tap';
import { responseError } from '../../../cli/console/api/api-error.ts';
import { isLossRefusal, needsForce } from '../../../cli/console/views/operations/review.ts';
import { HttpRig } from './rig.ts';

const ROUTE = 'POST /v1/cluster/changes';

function ask(rig: HttpRig, change: object | string, query = '') {
  const body = typeof change === 'string' ? change : JSON.stringify(change);
  return rig.ask(`${ROUTE}${query}`, { body });
}

t.test('a member leaves, after a plan that moves nothing', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a', 'b', 'c', 'd'] });
  await rig.cluster.eventually(async () => (await rig.ask('GET /v1/status')).json().move === null);
  const leave = { change: 'leave', name: 'd' };
  const { epoch } = (await rig.ask('GET /v1/cluster')).json();
  const planned = await ask(rig, leave, '?plan');
  t.matchStrict([planned.status, planned.json()], [200, { ...leave, plan: { slots: Number, replicas: 3 } }]);
  t.equal((await rig.ask('GET /v1/cluster')).json().epoch, epoch, 'a plan changes nothing');

  const agreed = await ask(rig, leave);
  t.matchStrict(
    [agreed.status, agreed.json()],
    [202, { ...leave, epoch: (epoch as number) + 1, plan: { slots: Number, replicas: 3 } }],
  );
  await rig.cluster.eventually(async () => {
    const { members } = (await rig.ask('GET /v1/cluster')).json();
    return (members as { name: string }[]).map(({ name }) => name).join('') === 'abc';
  });
  t.strictSame((await rig.ask('GET /v1/cluster/moves')).json(), { moves: null, wishes: [] });
});

t.test('the default quorums change, and the plan warns of what reads lose', async (t) => {
  const rig = await HttpRig.formed();
  const unsafe = await ask(rig, { change: 'quorum', readQuorum: 1, writeQuorum: 3 });
  t.matchStrict([unsafe.status, unsafe.json()], [400, { detail: /first set R = 2, W = 3/ }]);
  const agreed = await ask(rig, { change: 'quorum', readQuorum: 1 });
  t.matchStrict([agreed.status, agreed.json()], [202, { plan: { warnings: [/not linearizable/] } }]);
  t.matchStrict((await rig.ask('GET /v1/status')).json(), { readQuorum: 1, writeQuorum: 2 });
});

t.test('any node reports the progress of all moves', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a', 'b', 'c', 'd'] });
  await rig.cluster.eventually(async () => (await rig.ask('GET /v1/status')).json().move === null);
  await ask(rig, { change: 'pause' });
  await ask(rig, { change: 'leave', name: 'd' });
  await rig.cluster.run(1000);
  const progress = (await rig.askNode('b', 'GET /v1/cluster/moves')).json();
  t.matchStrict(progress, {
    wishes: ['d is leaving'],
    moves: { parts: 16, waitsFor: /resume/, bytesLeft: null },
  });
  const { slotsLeft, slotsLater } = progress.moves as { slotsLeft: number; slotsLater: number };
  const { share } = ((await rig.ask('GET /v1/status')).json().members as { share: number }[])[3]!;
  t.equal(slotsLeft + slotsLater, Math.round(share * 3 * 4096), 'as many slots as d has');
});

t.test('a join can be planned, but not requested', async (t) => {
  const rig = await HttpRig.formed();
  const join = { change: 'join', name: 'd', weight: 2 };
  t.matchStrict((await ask(rig, join, '?plan')).json(), { plan: { members: { length: 4 } } });
  t.matchStrict((await ask(rig, join)).json(), { status: 400, code: 'BAD_REQUEST', definite: true });
});

t.test('an invalid cluster change is rejected with advice and has no effect', async (t) => {
  const rig = await HttpRig.formed();
  const { epoch } = (await rig.ask('GET /v1/cluster')).json();
  const mistakes: [change: object | string, detail: RegExp][] = [
    ['', /the body must be JSON such as/],
    ['["leave","a"]', /the body must be JSON such as/],
    [{}, /unknown change: expected one of leave, remove/],
    [{ change: 'destroy' }, /unknown change: expected one of leave, remove/],
    [{ change: { toString: 1 } }, /unknown change/],
    [{ change: 'leave' }, /requires "name"/],
    [{ change: 'leave', nam: 'c' }, /takes name, force, not "nam"/],
    [{ change: 'leave', name: 'z' }, /there is no member "z"; the members are a, b, c/],
    [{ change: 'leave', name: 'c' }, /only 2 members would store data.*--force/],
    [{ change: 'remove', names: ['b'] }, /b is running/],
    [{ change: 'weight', name: 'b', weight: 101 }, /weight must be between 0 and 100/],
    [{ change: 'replicas', replicas: 8 }, /replicas must be between 1 and 7/],
    [{ change: 'remove', names: ['a', 'b', 'c'], force: true }, /is running/],
  ];
  for (const [change, detail] of mistakes) {
    const { status, json } = await ask(rig, change);
    const expected = { code: 'BAD_REQUEST', definite: true, detail };
    t.matchStrict([status, json()], [400, expected], JSON.stringify(change));
  }
  t.equal((await rig.ask('GET /v1/cluster')).json().epoch, epoch);
});

t.test('the console recognizes the refusals that a flag overrides', async (t) => {
  const rig = await HttpRig.formed();
  const flagsFor = async (change: object) => {
    const { status, json } = await ask(rig, change);
    const error = responseError(status, JSON.stringify(json()));
    return { acceptLoss: isLossRefusal(error), force: needsForce(error) };
  };
  t.strictSame(await flagsFor({ change: 'leave', name: 'c' }), { acceptLoss: false, force: true });
  t.strictSame(await flagsFor({ change: 'leave', name: 'n--accept-loss--force' }), {
    acceptLoss: false,
    force: false,
  });
  for (const name of ['b', 'c']) rig.cluster.crash(name);
  await rig.cluster.run(30_000);
  const removal = { change: 'remove', names: ['b', 'c'] };
  t.strictSame(await flagsFor(removal), { acceptLoss: true, force: true });
  t.strictSame(await flagsFor({ ...removal, force: true }), { acceptLoss: true, force: false });
});

t.test('the last owner of the data cannot leave', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  const detail = /no member would store data/;
  for (const force of [false, true])
    t.matchStrict((await ask(rig, { change: 'weight', name: 'a', weight: 0, force })).json(), {
      status: 400,
      detail,
    });
});
