/** Elections and self-renewing locks, on real nodes that run on a virtual clock. */
import t from 'tap';
import { Tenure } from '../../src/client/leases/tenure.ts';
import { endOf, leaseRig, TTL_MS } from './lease-rig.ts';

const OPTIONS = { ttlMs: TTL_MS };

t.test('candidates wait without polling, and an observer sees each leader once', async (t) => {
  const { cluster, kv, other, see, cutOff } = await leaseRig();
  const [first, second] = [kv.election('e', OPTIONS), other.election('e', OPTIONS)];
  const seen: (number | undefined)[] = [];
  const observing = (async () => {
    for await (const leader of second.observe()) seen.push(leader?.token);
  })();
  t.equal(await see(second.leader()), null);
  await cluster.run(100);
  const firstTerm = await see(first.campaign('same'));
  const take = t.capture(Tenure.prototype, 'take', Tenure.prototype.take);
  const waiting = second.campaign('same').then((term) => ({ term, predecessor: endOf(firstTerm) }));
  await cluster.run(2 * TTL_MS);
  t.ok(take.calls.length <= 3, `${take.calls.length} attempts`);
  for (const name of cluster.names) cluster.network.reset(name, 'other');
  await cluster.run(TTL_MS);
  t.matchStrict(await see(second.leader()), { valueText: 'same', token: firstTerm.token });
  t.strictSame(seen.splice(0), [undefined, firstTerm.token]);

  cutOff();
  const { term, predecessor } = await cluster.until(waiting, TTL_MS + 100);
  t.equal(predecessor, 'TIMEOUT');
  t.ok(term.token > firstTerm.token);
  cluster.heal();
  await cluster.run(TTL_MS);
  t.equal(await see(first.resign()), false);
  const again = first.campaign('again');
  await cluster.run(500);
  t.equal(await see(second.resign()), true);
  const lastTerm = await cluster.until(again, 100);
  await cluster.run(100);
  await see(Promise.all([other.close(), observing]));
  t.strictSame(seen.filter(Boolean), [term.token, lastTerm.token]);
});

t.test('a slow observer does not see two vacancies in a row', async (t) => {
  const { cluster, kv, see } = await leaseRig({ nodes: ['a'] });
  const election = kv.election('e');
  const leaders = election.observe();
  t.equal((await see(leaders.next())).value, null);
  await see(election.campaign('skipped'));
  await cluster.run(100);
  await see(election.resign());
  await cluster.run(100);
  const [next] = await see(Promise.all([leaders.next(), election.campaign('seen')]));
  t.equal(next.value?.valueText, 'seen');
});

t.test('a cancelled campaign leaves no leader, even if its write has won', async (t) => {
  const { cluster, kv, other, see } = await leaseRig({ nodes: ['a'] });
  const election = kv.election('e');
  await see(Promise.all([t.rejects(election.campaign('v'), { code: 'ABORTED' }), election.resign()]));
  t.strictSame(cluster.storedValues('e'), ['-']);

  const leader = other.election('e');
  await see(leader.campaign('v'));
  await t.rejects(leader.campaign('v'), { message: /already campaigns or leads/ });
  const controller = new AbortController();
  for (const [cancel, code, signal] of [
    [() => election.resign(), 'ABORTED', undefined],
    [() => controller.abort(), 'ABORTED', controller.signal],
    [() => kv.close(), 'CLOSED', undefined],
  ] as const) {
    const rejected = t.rejects(election.campaign('v', { signal }), { code });
    await cluster.run(500);
    await t.rejects(election.campaign('v'), { message: /already campaigns or leads/ });
    await cluster.until(Promise.all([cancel(), rejected]), 100);
  }
});

t.test('a campaign outlasts lost replies, and never returns a term that is already over', async (t) => {
  for (const timeoutMs of [200, 10_000]) {
    const { cluster, kv, see, withholdReplies } = await leaseRig({ nodes: ['a'] });
    const election = kv.election('e', { ttlMs: 400, timeoutMs });
    withholdReplies();
    const campaign = election.campaign('v');
    await cluster.run(350);
    const { time } = cluster.stored('a', 'e')!.version;
    cluster.heal();
    const term = await see(campaign);
    await cluster.run(1000);
    t.strictSame([term.token > time, endOf(term)], [true, undefined]);
  }
});

t.test('a self-renewing lock excludes plain locks, and is lost to a write of its own value', async (t) => {
  const { cluster, kv, other, see, cutOff } = await leaseRig();
  const renewing = { ...OPTIONS, renew: true } as const;
  const plain = (await see(other.lock('l', OPTIONS)))!;
  t.equal(await see(kv.lock('l', renewing)), null);
  const lock = (await see(kv.lock('l', { ...renewing, waitMs: 2 * TTL_MS })))!;
  t.ok(lock.token > plain.token);
  t.equal(await see(other.lock('l', { ...OPTIONS, waitMs: 2 * TTL_MS })), null);
  await see(other.set('l', (await see(other.get('l')))!));
  await cluster.run(TTL_MS / 2);
  t.strictSame(
    [endOf(lock), await see(lock.release()), await see(other.exists('l'))],
    ['CONFLICT', false, true],
  );
  await t.rejects(kv.lock('l', { ...OPTIONS, renew: 'yes' as never }), { message: /^renew must be/ });
  cutOff();
  await t.rejects(
    see(kv.lock('free', renewing)),
    { name: 'KvError' },
    'an outage is not reported as a held lock',
  );
});
