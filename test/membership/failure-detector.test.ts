/** The failure detector alone, on scripted links: what it asks whom and when, and what it makes of the answers. */
import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { FailureDetector, type MemberChange } from '../../src/membership/swim/failure-detector.ts';
import type { Claim } from '../../src/membership/swim/member-claim.ts';
import { GOSSIP, PROBE, PROBE_REQUEST, PUSH_PULL } from '../../src/membership/swim/swim-rpcs.ts';
import type { Body } from '../../src/wire/body.ts';
import { typeName } from '../../src/wire/message-type.ts';
import { callOver } from '../support/peer-rpcs.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

type Answer = Body | 'silence' | 'refused';

/** Node `a` with members whose answers the test decides; by default all reply. */
class Rig {
  readonly clock = new VirtualClock();
  readonly asked: { readonly at: number; readonly what: string; readonly body: Body }[] = [];
  readonly changes: MemberChange[] = [];
  /** This node's health multiplier at each change. */
  readonly healthAtChange: number[] = [];
  readonly stored: number[] = [];
  readonly implausible: string[] = [];
  readonly down = new Set<string>();
  answer: (name: string, type: number, body: Body) => Answer = (_name, type) => wellOf(type);
  readonly detector: FailureDetector;

  constructor(others: readonly string[]) {
    this.detector = new FailureDetector({
      name: 'a',
      identity: 'ia',
      clock: this.clock,
      random: new SeededRandom(1),
      links: {
        call: (name, rpc, request) => callOver((type, body) => this.#call(name, type, body))(rpc, request),
        connection: (name) => (this.down.has(name) ? 'down' : 'live'),
      },
      incarnation: 5,
      onIncarnation: (incarnation) => this.stored.push(incarnation),
      onChange: (change) => {
        this.changes.push(change);
        this.healthAtChange.push(this.detector.health.multiplier);
      },
      onImplausible: (claim, from) => this.implausible.push(`${claim.name} by ${from}`),
    });
    this.detector.update(['a', ...others].map((name) => ({ name, identity: `i${name}` })));
    this.detector.start();
  }

  #call(name: string, type: number, body: Body): Promise<Body> {
    if (this.down.has(name)) return Promise.reject(definite('CONNECT_FAILED', `no link to ${name}`));
    this.asked.push({ at: this.clock.monotonicMs(), what: `${typeName(type)} ${name}`, body });
    const answer = this.answer(name, type, body);
    if (answer === 'refused') return Promise.reject(definite('UNKNOWN_TYPE', 'an older version'));
    return answer === 'silence' ? new Promise(() => {}) : Promise.resolve(answer);
  }

  state(name: string): string | undefined {
    return this.detector.record(name)?.claim.state;
  }

  count(what: string): number {
    return this.asked.filter((each) => each.what.startsWith(what)).length;
  }
}

function wellOf(type: number): Body {
  if (type === PROBE.type) return { incarnation: 1, claims: [] };
  if (type === PROBE_REQUEST.type) return { isAnswered: true, incarnation: 1 };
  return type === PUSH_PULL.type ? { claims: [] } : {};
}

const claim = (
  name: string,
  state: Claim['state'],
  incarnation: number,
  by: readonly string[] = [],
): Claim => {
  return { name, identity: `i${name}`, incarnation, state, by };
};

t.test('one member is probed each second, and each once per round', async (t) => {
  const rig = new Rig(['b', 'c', 'd']);
  await rig.clock.advanceAsync(29_000);
  const probed = rig.asked.filter(({ what }) => what.startsWith('PROBE ')).map(({ what }) => what.slice(6));
  for (let i = 0; i + 3 <= 27; i += 3)
    t.strictSame(probed.slice(i, i + 3).sort(), ['b', 'c', 'd'], `round ${i / 3}`);
  t.strictSame(rig.changes, []);
  t.equal(rig.detector.health.multiplier, 1);
});

t.test('a silent member is probed indirectly after 500 ms, suspect after 1 s, and then faulty', async (t) => {
  const rig = new Rig(['b', 'c', 'd', 'e', 'f']);
  rig.answer = (name, type) => {
    if (name === 'b') return 'silence';
    return type === PROBE_REQUEST.type ? { isAnswered: false } : wellOf(type);
  };
  await rig.clock.advanceAsync(6500);
  const first = rig.asked.find(({ what }) => what === 'PROBE b')!.at;
  const helpers = rig.asked.filter(({ what }) => what.startsWith('PROBE_REQUEST'));
  t.strictSame(
    helpers.slice(0, 3).map(({ at }) => Math.round(at - first)),
    [500, 500, 500],
  );
  t.matchStrict(helpers[0]?.body, { target: 'b', timeoutMs: 400 });
  t.equal(new Set(helpers.slice(0, 3).map(({ what }) => what)).size, 3);
  t.matchStrict(rig.changes[0], { name: 'b', state: 'suspect', before: 'alive', by: ['a'] });
  await rig.clock.advanceAsync(6500);
  t.matchStrict(rig.changes[1], { name: 'b', state: 'faulty', before: 'suspect' });
  t.equal(rig.changes.length, 2);
  t.strictSame(rig.healthAtChange, [1, 1], 'the helpers have said that it is not us');
});

t.test('an answer through any helper is enough, and so is an error of the member', async (t) => {
  const rig = new Rig(['b', 'c', 'd']);
  rig.answer = (name, type) => {
    if (type === PROBE.type && name === 'b') return 'silence';
    if (type === PROBE.type && name === 'c') return 'refused';
    return type === PROBE_REQUEST.type ? { isAnswered: name === 'd', incarnation: 1 } : wellOf(type);
  };
  await rig.clock.advanceAsync(20_000);
  t.ok(rig.count('PROBE_REQUEST d') >= 3);
  t.equal(rig.count('PROBE_REQUEST') % 2, 0, 'never for c');
  t.strictSame(rig.changes, []);
});

t.test('silent relays lower the local health', async (t) => {
  const rig = new Rig(['b', 'c', 'd', 'e']);
  rig.answer = () => 'silence';
  await rig.clock.advanceAsync(3000);
  t.ok(rig.detector.health.multiplier >= 4, `${rig.detector.health.multiplier}`);
  rig.answer = (_name, type) => wellOf(type);
  await rig.clock.advanceAsync(60_000);
  t.equal(rig.detector.health.multiplier, 1);
});

t.test(
  'a link that breaks: the member is probed at once, and a link that comes back in time is used',
  async (t) => {
    const rig = new Rig(['b', 'c', 'd']);
    await rig.clock.advanceAsync(100);
    rig.answer = (_name, type) => (type === PROBE_REQUEST.type ? { isAnswered: false } : wellOf(type));
    rig.down.add('b');
    rig.detector.onLinkDown('b');
    await rig.clock.advanceAsync(1);
    t.equal(rig.count('PROBE_REQUEST'), 2);
    await rig.clock.advanceAsync(300);
    rig.down.delete('b');
    rig.detector.onLinkUp('b', true);
    await rig.clock.advanceAsync(5000);
    t.ok(rig.count('PUSH_PULL b') > 0);
    t.strictSame(rig.changes, []);
    rig.down.add('b');
    rig.detector.onLinkDown('b');
    await rig.clock.advanceAsync(499);
    t.equal(rig.state('b'), 'alive');
    await rig.clock.advanceAsync(2);
    t.equal(rig.state('b'), 'suspect');
  },
);

t.test('confirmations shorten a suspicion, and a node that learns of one probes the member', async (t) => {
  const rig = new Rig(['b', 'c', 'd', 'e']);
  rig.answer = (name, type) => {
    if (name === 'b') return 'silence';
    return type === PROBE_REQUEST.type ? { isAnswered: false } : wellOf(type);
  };
  await rig.clock.advanceAsync(10);
  const before = rig.count('PROBE b');
  await rig.detector.onGossip('c', { claims: [claim('b', 'suspect', 0, ['c'])] });
  t.equal(rig.count('PROBE b'), before + 1);
  t.matchStrict(
    rig.asked.find(({ what }) => what === 'PROBE b')?.body,
    { claims: [{ name: 'b', state: 'suspect' }] },
    'b is told',
  );
  await rig.detector.onGossip('d', { claims: [claim('b', 'suspect', 0, ['d'])] });
  await rig.clock.advanceAsync(501);
  t.strictSame(rig.detector.record('b')?.claim.by, ['a', 'c', 'd']);
  t.equal(rig.count('GOSSIP') > 0, true);
  await rig.clock.advanceAsync(1000);
  t.equal(rig.state('b'), 'suspect', 'after 1.5 s');
  await rig.clock.advanceAsync(200);
  t.equal(rig.state('b'), 'faulty', 'after 1.7 s rather than 4');
});

t.test('an accusation is refuted with a higher incarnation, at once, and stored', async (t) => {
  const rig = new Rig(['b', 'c']);
  await rig.clock.advanceAsync(10);
  const answer = await rig.detector.onPushPull('b', { claims: [claim('a', 'faulty', 7)] });
  t.strictSame(rig.stored, [8]);
  t.matchStrict(answer.claims[0], { name: 'a', incarnation: 8, state: 'alive' });
  t.equal(rig.detector.health.multiplier, 2, 'a peer did not hear us');
  await rig.clock.advanceAsync(1);
  t.matchStrict(rig.asked.filter(({ what }) => what.startsWith('GOSSIP')).length, 2);
  await rig.detector.onGossip('b', { claims: [claim('a', 'suspect', 7, ['c'])] });
  t.strictSame(rig.stored, [8], 'an older accusation has been answered');
  await rig.detector.onGossip('b', { claims: [claim('a', 'suspect', 2 ** 30, ['c'])] });
  t.strictSame([rig.stored, rig.implausible], [[8], ['a by b']]);
  await rig.detector.onGossip('b', { claims: [{ ...claim('a', 'faulty', 9), identity: 'another' }] });
  t.strictSame(rig.stored, [8], 'that was another identity');
});

t.test('a refutation ends a suspicion, and an earlier probe no longer counts', async (t) => {
  const rig = new Rig(['b', 'c', 'd', 'e']);
  rig.answer = (name, type) =>
    name === 'b' ? 'silence' : type === PROBE_REQUEST.type ? { isAnswered: false } : wellOf(type);
  await rig.detector.onGossip('c', { claims: [claim('b', 'suspect', 0, ['c'])] });
  await rig.clock.advanceAsync(300);
  await rig.detector.onGossip('b', { claims: [claim('b', 'alive', 1)] });
  t.equal(rig.state('b'), 'alive');
  await rig.clock.advanceAsync(210);
  t.equal(rig.state('b'), 'alive');
  await rig.detector.onGossip('c', { claims: [claim('b', 'faulty', 0)] });
  t.equal(rig.state('b'), 'alive', 'it has objected to that');
});

t.test('a faulty claim is accepted for a silent member, and verified otherwise', async (t) => {
  const rig = new Rig(['b', 'c', 'd']);
  rig.answer = () => 'silence';
  rig.down.add('c');
  await rig.detector.onGossip('d', { claims: [claim('b', 'faulty', 0), claim('c', 'faulty', 0)] });
  t.strictSame([rig.state('b'), rig.state('c')], ['suspect', 'faulty']);
  await rig.detector.onGossip('d', { claims: [claim('b', 'faulty', 0)] });
  t.equal(rig.state('b'), 'suspect', 'said twice too');
  const other = new Rig(['b', 'c', 'd']);
  other.answer = () => 'silence';
  other.down.add('c');
  await other.detector.onPushPull('d', { claims: [claim('c', 'faulty', 0)] });
  t.equal(other.state('c'), 'suspect', 'a table may be old');
});

t.test('a late timer voids the probes in flight, and pauses suspicion timeouts', async (t) => {
  const rig = new Rig(['b', 'c', 'd', 'e']);
  rig.answer = (name, type) =>
    name === 'b' ? 'silence' : type === PROBE_REQUEST.type ? { isAnswered: false } : wellOf(type);
  await rig.detector.onGossip('c', { claims: [claim('b', 'suspect', 0, ['c'])] });
  await rig.clock.advanceAsync(100);
  rig.detector.onLag(100);
  t.equal(rig.detector.health.multiplier, 1, 'so much may be');
  const lateMs = 20_000;
  const { monotonicMs } = rig.clock;
  rig.clock.monotonicMs = () => monotonicMs.call(rig.clock) + lateMs;
  rig.detector.onLag(lateMs);
  t.equal(rig.detector.health.multiplier, 2);
  await rig.clock.advanceAsync(1050);
  t.strictSame(
    rig.detector.record('b')?.claim,
    claim('b', 'suspect', 0, ['c']),
    'the probe that was running says nothing',
  );
  t.equal(rig.changes.length, 1);
});

t.test('a relay answers for the member, or says in time that it could not', async (t) => {
  const rig = new Rig(['b', 'c', 'd']);
  rig.answer = (name, type) => (name === 'c' ? 'silence' : wellOf(type));
  rig.down.add('d');
  const ask = (target: string) => rig.detector.onProbeRequest('b', { target, timeoutMs: 400, claims: [] });
  t.strictSame(await ask('b'), { isAnswered: true, incarnation: 1 });
  t.strictSame(await ask('d'), { isAnswered: false });
  const waiting = ask('c');
  await rig.clock.advanceAsync(401);
  t.strictSame(await waiting, { isAnswered: false });
  await t.rejects(ask('x'), { code: 'BAD_REQUEST' });
  const open = ask('c');
  rig.detector.stop();
  t.strictSame(await open, { isAnswered: false }, 'stopping ends it');
  t.equal(rig.clock.pendingTimers, 0);
});

t.test('a faulty member is probed as soon as its link is up, and all members learn the result', async (t) => {
  const rig = new Rig(['b', 'c', 'd', 'e']);
  rig.down.add('b');
  await rig.detector.onGossip('c', { claims: [claim('b', 'faulty', 0)] });
  await rig.clock.advanceAsync(1000);
  const isOfB = ({ claims }: Body) => (claims as Body[]).some(({ name }) => name === 'b');
  const told = rig.asked.filter(({ what, body }) => what.startsWith('GOSSIP') && isOfB(body));
  t.strictSame([...new Set(told.map(({ what }) => what))].sort(), ['GOSSIP c', 'GOSSIP d', 'GOSSIP e']);
  t.ok(told.length <= 4, `${told.length} times`);
  rig.down.delete('b');
  const before = rig.asked.length;
  await rig.clock.advanceAsync(8000);
  const probes = rig.asked.slice(before).filter(({ what }) => what === 'PROBE b');
  t.ok(probes.length >= 1);
  t.matchStrict(
    probes[0]?.body,
    { claims: [{ name: 'b', state: 'faulty' }] },
    'and told, so that it can object',
  );
  t.equal(rig.state('b'), 'alive', 'it answered with a higher incarnation');
  t.equal(rig.count(GOSSIP.name) < 40, true);
});

t.test('a node without peers regains its health after stalls', async (t) => {
  const { detector, clock } = new Rig([]);
  for (let i = 0; i < 3; i++) detector.health.onLate();
  await clock.advanceAsync(1000);
  t.equal(detector.health.multiplier, 3, 'one step per probe interval');
  await clock.advanceAsync(10_000);
  t.equal(detector.health.multiplier, 1);
});
