/** The warnings about a node's health score, and about its room during an outage. */
import t from 'tap';
import type { ReportedMember, ReportedStatus } from '../../src/base/node-status.js';
import { checkHealth } from '../../src/monitoring/cluster-health.js';
import { warningsOf } from '../../src/monitoring/status-warnings.js';

function isCalledSlow(...peers: string[]): boolean {
  const members = ['self', ...peers].map((state, i) => ({ name: `n${i}`, state }));
  return warningsOf({ health: 4, members }).some(({ text }) => text.startsWith('running slowly'));
}

t.test('a score that cannot fall, because all peers are faulty, is no warning', async (t) => {
  t.notOk(isCalledSlow('faulty', 'faulty'));
  t.ok(isCalledSlow('faulty', 'alive'));
  t.ok(isCalledSlow());
});

const withPeer = (peer: ReportedMember, more: ReportedStatus): ReportedStatus => ({
  featureLevel: { supported: 9 },
  members: [{ name: 'c', state: 'faulty', ...peer }],
  ...more,
});
const linesOf = (status: ReportedStatus) =>
  warningsOf(status)
    .map(({ text }) => text)
    .join('\n');

t.test('a full node is advised to delete keys or add a node only if that helps', async (t) => {
  const [memory, disk] = [{ state: 'full' }, { state: 'full' }];
  const backlog = { members: ['c'], tombstones: 8000, hints: 1, outlook: 'excusal' };
  const older = { featureLevel: { supported: 8 }, tombstones: { waiting: 5 } };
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
    [{ absence: 'excused' }, { memory }, ['delete keys'], /c is faulty; it is excused/],
    [{}, { memory, ...older }, [], /5 tombstones .* below feature level 9/],
    [{}, { backlog }, [], /^c is faulty$/],
  ];
  for (const [peer, more, advice, line] of cases) {
    const lines = linesOf(withPeer(peer, more));
    t.strictSame(lines.match(/delete keys|add a node/g) ?? [], advice, lines);
    t.matchStrict(lines, line);
  }
});

t.test('a resync is no loss of data, but the cluster is not healthy until it ends', async (t) => {
  const status = withPeer({ state: 'self', absence: 'resyncing' }, { state: 'serving' });
  t.matchStrict(linesOf({ ...status, state: 'syncing' }), /^catching up/);
  t.hasStrict(checkHealth([{ name: 'c', address: '', status }]), {
    isHealthy: false,
    replication: ['c has yet to resync'],
  });
});
