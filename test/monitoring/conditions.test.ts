/** The warnings about a node's health score, and about its room during an outage. */
import t from 'tap';
import type { ReportedMember, ReportedStatus } from '../../src/base/node-status.ts';
import { checkHealth } from '../../src/monitoring/cluster-health.ts';
import { conditionOf } from '../../src/monitoring/member-condition.ts';
import { describeMember } from '../../src/monitoring/member-words.ts';
import { conditionTexts, ownConditionTexts } from './condition-texts.ts';

function isCalledSlow(...peers: string[]): boolean {
  const members = ['self', ...peers].map((state, i) => ({ name: `n${i}`, state }));
  return ownConditionTexts({ health: 4, members }).some((text) => text.startsWith('running slowly'));
}

t.test('a score that cannot fall, because all peers are faulty, is no warning', async (t) => {
  t.notOk(isCalledSlow('faulty', 'faulty'));
  t.ok(isCalledSlow('faulty', 'alive'));
  t.ok(isCalledSlow());
});

const withPeer = (peer: ReportedMember, more: ReportedStatus): ReportedStatus => ({
  members: [{ name: 'c', state: 'faulty', reachable: peer.state === 'alive', ...peer }],
  ...more,
});
const linesOf = (status: ReportedStatus) => ownConditionTexts(status).join('\n');

t.test('a full node is advised to delete keys or add a node only if that helps', async (t) => {
  const [memory, disk] = [{ state: 'full' }, { state: 'full' }];
  const backlog = { members: ['c'], tombstones: 8000, hints: 1, outlook: 'excusal' };
  const cases: [ReportedMember, ReportedStatus, advice: string[], line: RegExp][] = [
    [{ state: 'alive' }, { memory }, ['delete keys', 'add a node'], /--max-memory/],
    [{ share: 0 }, { disk }, ['delete keys', 'add a node'], /enlarge the disk/],
    [{}, { memory, backlog }, [], /8,000 tombstones and 1 hint wait for c; they are dropped/],
    [{}, { disk, backlog }, ['delete keys'], /a new node would wait for c/],
    [{}, { disk, backlog: { ...backlog, isLarge: true } }, [], /restart or remove c/],
    [{}, { memory, backlog: { ...backlog, outlook: 'link' } }, [], /repair the link to c/],
    [
      { state: 'alive' },
      { memory, backlog: { ...backlog, full: ['c'] } },
      ['delete keys', 'add a node'],
      /wait for c/,
    ],
    [{}, { memory, backlog: { ...backlog, members: ['b', 'c'], full: ['b'] } }, [], /restart or remove c,/],
    [{ leaving: 'dead' }, { memory, backlog }, [], /wait for the rebalance/],
    [{ absence: 'excused' }, { memory }, ['delete keys'], /c is down; it is excused/],
    [{}, { backlog }, [], /^c is down: start it.*$/],
  ];
  for (const [peer, more, advice, line] of cases) {
    const lines = linesOf(withPeer(peer, more));
    t.strictSame(lines.match(/delete keys|add a node/g) ?? [], advice, lines);
    t.matchStrict(lines, line);
  }
});

t.test('no advice is to wait for a paused rebalance', async (t) => {
  const [memory, backlog] = [{ state: 'full' }, { members: ['c'], tombstones: 8000, outlook: 'move' }];
  const joining = { state: 'alive', weight: 0, goal: { weight: 1, zone: '' } };
  const cases: [ReportedMember, ReportedStatus, advice: RegExp][] = [
    [joining, { underReplicated: true, replicas: 3, effectiveReplicas: 0 }, /wait while data is copied/],
    [{ leaving: 'dead' }, {}, /wait for its removal/],
    [{ leaving: 'dead' }, { memory, backlog }, /wait for the rebalance/],
    [joining, { memory }, /add a node/],
  ];
  for (const [peer, more, advice] of cases) {
    t.matchStrict(linesOf(withPeer(peer, { ...more, move: { isPaused: false } })), advice);
    const lines = linesOf(withPeer(peer, { ...more, move: { isPaused: true } }));
    t.notMatch(lines, advice);
    t.matchStrict(lines, /^rebalancing is paused \(c is .*\): run "kvcli cluster resume"/m);
  }
});

t.test('a resync is no loss of data, but the cluster is not healthy until it ends', async (t) => {
  const status = withPeer({ state: 'self', absence: 'resyncing' }, { state: 'serving' });
  t.matchStrict(linesOf({ ...status, state: 'syncing' }), /^resyncing;/);
  t.hasStrict(checkHealth([{ name: 'c', address: '', status }]), {
    isHealthy: false,
    replication: ['c has yet to resync'],
  });
});

t.test('each state of a member has one word', async (t) => {
  const outage = { forMs: 13.9 * 60_000, isPlanned: false };
  const cutOff = { state: 'faulty', reachable: false, outage };
  const cases: [view: ReportedMember, own: string | undefined, phrase: string][] = [
    [{ state: 'alive' }, 'serving', 'up'],
    [{ state: 'self' }, 'syncing', 'recovering'],
    [{ state: 'alive', absence: 'excused' }, 'serving', 'resyncing'],
    [{ state: 'alive' }, 'disowned', 'replaced'],
    [{ state: 'alive' }, 'of-a-newer-release', 'of-a-newer-release'],
    [{ state: 'alive' }, undefined, 'unresponsive'],
    [{ state: 'suspect', reachable: true }, 'serving', 'unresponsive'],
    [cutOff, 'serving', 'unreachable'],
    [cutOff, undefined, 'down for 13 minutes'],
    [{ ...cutOff, state: 'suspect', absence: 'excused' }, undefined, 'down for 13 minutes'],
    [{ ...cutOff, outage: { forMs: 3 * 3_600_000, isPlanned: true } }, undefined, 'stopped for 3 hours'],
    // Without `outage`, `sinceMs` is the age of the failure detector's verdict, which for `unreachable` is still "alive".
    [{ state: 'faulty', reachable: false, sinceMs: 90_000 }, undefined, 'down for at least 90 seconds'],
    [{ state: 'unreachable', reachable: false, sinceMs: 90_000 }, undefined, 'down'],
  ];
  for (const [view, state, phrase] of cases) {
    const report = { name: 'c', address: '', ...(state && { status: { state } }) };
    t.equal(describeMember(conditionOf({ name: 'c', ...view }, [report])).phrase, phrase);
  }
  t.matchStrict(linesOf(withPeer({ leaving: 'dead' }, {})), /^c is down: wait for its removal/);
});

t.test('status names the same problems with and without --all', async (t) => {
  const sick = {
    storage: { slowSyncMs: 2000, corruptRecords: 1 },
    health: 4,
    disk: { state: 'low' },
    underReplicated: true,
  };
  const reports = [{}, sick, undefined].map((status, i) => ({
    name: `n${i}`,
    address: '',
    ...(status && { status }),
  }));
  t.strictSame(conditionTexts(reports), conditionTexts(reports, { queried: null }));
  t.equal(conditionTexts(reports).length, 6);
  t.matchStrict(conditionTexts(reports).join('\n'), /^n1: slow disk/m);
});
