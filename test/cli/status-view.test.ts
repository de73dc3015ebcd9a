/** What the views make of a status: little while all is well, and a line for whatever is not. */
import { test } from 'tap';
import { colour } from '../../cli/output/colour.ts';
import { heightOf, Repaint } from '../../cli/output/repaint.ts';
import { renderStatus } from '../../cli/output/status-view.ts';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { type ReportedMember, readStatus } from '../../src/base/node-status.ts';
import { conditionsOf } from '../../src/monitoring/conditions/conditions.ts';
import type { NodeReport } from '../../src/monitoring/status-fields.ts';
import { conditionTexts } from '../monitoring/condition-texts.ts';
import { MemoryOutput } from './memory-output.ts';

const NOW = Date.UTC(2030, 0, 1);
const PLAIN = colour(false);

const member = (name: string, state = 'alive', more: ReportedMember = {}): ReportedMember => ({
  name,
  address: `10.0.0.${name.slice(1)}:7400`,
  state,
  ...(state === 'faulty' && { reachable: false }),
  incarnation: 1,
  sinceMs: state === 'self' ? null : 90_000,
  clockOffsetMs: state === 'self' ? null : 0,
  share: 1 / 3,
  ...more,
});

const SLOTS = { replicated: 4096, inSync: 4096, divergent: 0, unbuilt: 0 };
const ROUND = {
  at: NOW - 4000,
  peer: 'n2',
  slots: 4096,
  keysFetched: 0,
  keysSent: 0,
  bytes: 600,
  tookMs: 3,
  problem: null,
};

/** What a node says that has nothing to complain about. */
const healthy = (name = 'n1', more: ReportedStatus = {}): ReportedStatus => ({
  name,
  address: `10.0.0.${name.slice(1)}:7400`,
  clusterId: 'c0ffee',
  epoch: 3,
  state: 'serving',
  health: 1,
  uptimeMs: 60_000,
  software: 'quoral/0.1.0',
  replicas: 3,
  readQuorum: 2,
  writeQuorum: 2,
  effectiveReplicas: 3,
  underReplicated: false,
  members: ['n1', 'n2', 'n3'].map((other) => member(other, other === name ? 'self' : 'alive')),
  storage: { corruptRecords: 0 },
  hints: { hints: 0, targets: [] },
  antiEntropy: { lastRound: ROUND, slots: SLOTS, repair: null },
  tombstones: { waiting: 0, collected: 3, expired: 1, waitsFor: '' },
  ...more,
});

const report = (status: ReportedStatus): NodeReport => ({
  name: String(status.name),
  address: String(status.address),
  status,
});

const shown = (status: ReportedStatus, others: readonly NodeReport[] = [], verbose = false) =>
  renderStatus(
    { status, others, conditions: conditionsOf([report(status), ...others]), nowMs: NOW, verbose },
    { colour: PLAIN, width: 80 },
  );

const others = [report(healthy('n2')), report(healthy('n3'))];

test('a healthy cluster has a short status', async (t) => {
  t.equal(
    shown(healthy(), others),
    `n1 at 10.0.0.1:7400 is up
cluster   c0ffee, epoch 3, 3 members
replicas  3; 2 to read, 2 to write
up        1m 0s, version quoral/0.1.0
slots     4,096 on this node, all in sync
compared  with n2 4.0 s ago, 4,096 slots: no differences

NAME  ADDRESS        STATE   SINCE  CLOCK   SHARE  HINTS  IN SYNC
n1    10.0.0.1:7400  up          -      -  33.3 %      0  100.0 %
n2    10.0.0.2:7400  up     1m 30s   0 ms  33.3 %      0  100.0 %
n3    10.0.0.3:7400  up     1m 30s   0 ms  33.3 %      0  100.0 %
`,
  );
});

test('the last recoverable moment is the newest that any member knows', async (t) => {
  const knowing = (name: string, lastMomentAtMs: number | null) =>
    healthy(name, { backups: { lastMomentAtMs } });
  const lineOf = (own: ReportedStatus, ...rest: ReportedStatus[]) =>
    /^backup +(.*)/m.exec(shown(own, rest.map(report)))?.[1];
  t.equal(
    lineOf(knowing('n1', NOW - 600_000), healthy('n2'), knowing('n3', NOW - 4000)),
    `last recoverable moment 4.0 s ago, at ${new Date(NOW - 4000).toISOString()}`,
  );
  t.equal(lineOf(knowing('n1', null), healthy('n2')), undefined);
});

test('each problem adds one line to the status', async (t) => {
  const dead = [
    member('n1', 'self'),
    member('n2'),
    member('n3', 'faulty', { problem: 'connection refused', sinceMs: 5000 }),
  ];
  const hints = { hints: 7, targets: [{ target: 'n3', hints: 7, draining: false, unsyncedSlots: 0 }] };
  const overflowed = [{ target: 'n3', hints: 9, draining: true, unsyncedSlots: 12 }];
  const round = { ...ROUND, keysFetched: 3, keysSent: 2, bytes: 5120, tookMs: 40 };
  const heldBackBy = [
    { name: 'n3', reason: 'unreachable' },
    { name: 'n1', reason: 'held' },
    { name: 'n2', reason: 'older-version' },
  ];
  const cases: [name: string, status: ReportedStatus, lines: readonly string[]][] = [
    [
      'the link to a running member is down',
      healthy('n1', { members: dead, hints }),
      [
        '! n1 cannot reach n3 (network): they are running, so repair the network between them',
        'slots     4,096 on this node, all in sync with live replicas',
        'hints     7 for n3',
      ],
    ],
    [
      'the feature level is the highest one',
      healthy('n1', { featureLevel: { current: 2, supported: 2, heldBackBy: [] } }),
      ['features  level 2 of 2'],
    ],
    [
      'members hold the feature level back',
      healthy('n1', { featureLevel: { current: 1, supported: 2, heldBackBy } }),
      ['features  level 1 of 2; held back by n1 (--hold-feature-level), n2 (older version), n3 (down)'],
    ],
    [
      'one of two zones holds most configuration acceptors',
      healthy('n1', {
        featureLevel: { current: 4, supported: 4 },
        acceptors: { criticalZones: ['east', ''] },
      }),
      [
        '! losing zone east or the members without a zone would block cluster changes: run members in three zones (weight 0 is enough)',
      ],
    ],
    [
      'the configuration acceptors are not spread over zones yet',
      healthy('n1', { featureLevel: { current: 3, supported: 4 }, acceptors: { criticalZones: ['east'] } }),
      [
        '! losing zone east would block cluster changes: surviving it needs feature level 4 and members in three zones',
      ],
    ],
    [
      'hints are sent, after more was missed than is kept',
      healthy('n1', { hints: { hints: 9, targets: overflowed } }),
      ['hints     9 for n3, being delivered, 12 slots over the limit (left to anti-entropy)'],
    ],
    [
      'it gets its data back',
      healthy('n1', {
        state: 'syncing',
        sync: { slotsLeft: 1024, slots: 4096, etaMs: 12_000, problem: 'n2 has lost its data too' },
      }),
      [
        'n1 at 10.0.0.1:7400 is recovering',
        '! recovering lost data; excluded from quorums until done: 3,072 of 4,096 slots done, about 12 s left; n2 has lost its data too: stop no other node until "kvcli health" passes',
      ],
    ],
    [
      'replicas differ',
      healthy('n1', {
        antiEntropy: { lastRound: round, slots: { ...SLOTS, inSync: 4000, divergent: 90, unbuilt: 6 } },
      }),
      [
        'slots     4,096 on this node: 4,000 in sync, 90 divergent, 6 without a Merkle tree yet',
        'compared  with n2 4.0 s ago, 4,096 slots: 5 keys and 5.0 KiB transferred in 40 ms',
      ],
    ],
    [
      'a comparison has ended early',
      healthy('n1', { antiEntropy: { lastRound: { ...ROUND, problem: 'no answer' }, slots: SLOTS } }),
      ['! last anti-entropy exchange with n2: no answer: if this lasts, read the logs of both nodes'],
    ],
    [
      'it has a cache, and has evicted nothing near its limit',
      healthy('n1', {
        eviction: {
          state: 'evicting',
          resource: 'memory',
          evicted: 0,
          patterns: ['0:a:*', '0:b:*', '1:*'],
          sizes: [
            { pattern: '0:a:*', usedBytes: 3072, limitBytes: 4096 },
            { pattern: '0:b:*', usedBytes: 0, limitBytes: 4096, isMeasuring: true },
          ],
        },
      }),
      [
        'cache     0:a:* uses 3.0 KiB of 4.0 KiB (75 %)',
        'cache     0:b:* may use 4.0 KiB; measuring its fill',
        'cache     1:* has no size, and grows until memory or disk is short',
        'eviction  idle near the memory limit, 0 keys evicted',
      ],
    ],
    [
      'it repairs',
      healthy('n1', {
        antiEntropy: { slots: SLOTS, repair: { peer: 'n3', done: 1500, comparisons: 8192 } },
      }),
      ['repair    with n3, 1,500 of 8,192 comparisons done'],
    ],
    [
      'tombstones wait',
      healthy('n1', { tombstones: { waiting: 1200, collected: 0, expired: 0, waitsFor: 'n3' } }),
      ['tombstones  1,200 kept, waiting for n3; 0 collected, 0 keys expired'],
    ],
    [
      'its storage has failed',
      healthy('n1', { state: 'storage-failed' }),
      [
        '! storage failed; excluded from quorums until repaired: its log has the error; repair or replace the disk',
      ],
    ],
    [
      'it was replaced',
      healthy('n1', { state: 'disowned' }),
      ['! a node with another data directory has taken over this name: stop this node'],
    ],
    [
      'it is slow, its disk damaged, and a clock is off',
      healthy('n1', {
        health: 4,
        storage: { corruptRecords: 1 },
        members: [member('n1', 'self'), member('n2', 'alive', { clockOffsetMs: -7_200_000 })],
      }),
      [
        '! 1 corrupt record found on disk: the node repairs them from the other replicas; check the system log, and replace the disk if this recurs',
        '! running slowly, so it takes longer to detect failures: check its CPU, swapping and network',
        '! the clock of n2 is 2h 0m behind: correct its system time',
      ],
    ],
    [
      'it is still joining',
      { name: 'n4', address: '10.0.0.4:7400', state: 'joining', uptimeMs: 5000, software: 'q' },
      [
        'n4 at 10.0.0.4:7400 is joining',
        '! not in a cluster yet; contacting the --join addresses: see the log for their replies',
        'up  5.0 s, version q',
      ],
    ],
  ];
  for (const [name, status, lines] of cases) {
    const text = shown(status, others);
    for (const line of lines) t.ok(text.split('\n').includes(line), `${name}: ${line}\n${text}`);
  }
});

test('other members report their own state, and warnings are not repeated', async (t) => {
  const members = [member('n1', 'self'), member('n2'), member('n3', 'faulty', { problem: 'refused' })];
  const n2 = healthy('n2', {
    members: [member('n1'), member('n2', 'self'), member('n3', 'faulty', { problem: 'timeout' })],
    hints: { hints: 4, targets: [] },
    antiEntropy: { slots: { ...SLOTS, inSync: 4095 } },
    storage: { corruptRecords: 3 },
  });
  const n3 = { name: 'n3', address: '10.0.0.3:7400', problem: 'connection refused' };
  const text = shown(healthy('n1', { members }), [report(n2), n3]);
  t.strictSame(
    text.split('\n').filter((line) => line.startsWith('!')),
    [
      '! n3 has been down for at least 90 seconds (refused): start it or reconnect it, or start a new node with "--name n3", an empty data directory and --join if it is lost for good',
      '! n2: 3 corrupt records found on disk: the node repairs them from the other replicas; check the system log, and replace the disk if this recurs',
    ],
  );
  t.matchStrict(text, /\nn2 .* up .* 4 +99\.9 %\n/, 'rounded down: 100 % means all');
  t.matchStrict(text, /\nn3 .* down +>1m 30s .* - +-\n/);
  const unsuspected = [report(healthy()), report(healthy('n2')), n3];
  t.strictSame(conditionTexts(unsuspected), [
    'n3 is unresponsive (connection refused): check its load, and the network to it',
  ]);
  const noticed = [report(healthy()), report(n2), report({ ...n2, name: 'n4' })];
  t.matchStrict(conditionTexts(noticed)[0], /^n2, n4: n3 has been down for .* \(timeout\)/);
});

test('--verbose shows every fact', async (t) => {
  const text = shown(healthy(), others, true);
  for (const line of [
    'hints        none',
    'tombstones   0 kept; 3 collected, 1 keys expired',
    'probes       normal timeout',
  ])
    t.ok(text.split('\n').includes(line), `${line}\n${text}`);
});

test('a status from another version is rendered with the fields it has', async (t) => {
  const odd = {
    name: 5,
    members: [null, { name: 'x', share: 'much' }, 'y'],
    requests: [],
    antiEntropy: { slots: 7, lastRound: [], repair: 'x' },
    hints: { targets: {} },
    tombstones: null,
    uptimeMs: Number.NaN,
  };
  const text = shown(readStatus(odd), [], true);
  t.matchStrict(text, /^5 at - is -\n/);
  t.matchStrict(text, /\nup {11}-, version -\n/);
  t.matchStrict(text, /\nx {5}- {8}- {6}/);
  t.matchStrict(shown({}), /^- at - is -\n/);
});

test('a block is redrawn in place, whatever its height', async (t) => {
  t.equal(heightOf('a\nb\n', 80), 2);
  t.equal(heightOf(`${'x'.repeat(81)}\n\n`, 80), 3, 'a long line takes two, an empty one is one');
  t.equal(heightOf(`\u001b[32m${'x'.repeat(80)}\u001b[39m\n`, 80), 1, 'colour takes no room');
  const output = new MemoryOutput(true);
  const repaint = new Repaint(output);
  await repaint.show('a\nb\n');
  await repaint.show('c\n');
  repaint.leave();
  await repaint.show('d\n');
  t.equal(output.text, 'a\nb\n\u001b[2A\r\u001b[Jc\nd\n');
});

test('a disk that is almost full, or full, gets a warning with the next step', async (t) => {
  const lines = (state: string) =>
    conditionTexts([
      { name: 'n1', address: 'n1:1', status: { disk: { state, freeBytes: 2 ** 20, reserveBytes: 2 ** 21 } } },
    ]);
  t.strictSame(lines('ok'), []);
  t.matchStrict(lines('low'), [/^disk almost full \(1.* free\); new data is refused below 2.*: delete keys/]);
  t.matchStrict(lines('full'), [/^disk full \(1.* free\); refusing new data: delete keys/]);
});

test("the verbose status counts all of the clients' requests, not only plain ones", async (t) => {
  const requests = { reads: 0, writes: 0, failures: 0, inFlight: 4 };
  const status = healthy('n1', { requests, clientRequests: { reads: 2, writes: 300, failures: 3 } });
  t.matchStrict(shown(status, [], true), /2 reads, 300 writes, 3 failures, 4 in flight/);
});
