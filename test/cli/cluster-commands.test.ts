import { test } from 'tap';
import { colour } from '../../cli/output/colour.ts';
import { renderTable } from '../../cli/output/table.ts';
import { filterOutput } from '../../cli/output/terminal-filter.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { kvcli } from './kvcli-run.ts';

const MEMBERS = [
  { name: 'n1', address: '127.0.0.1:7400', weight: 1, zone: 'east' },
  { name: 'n10', address: '127.0.0.1:7402', weight: 1, zone: 'west' },
  { name: 'n2', address: '127.0.0.1:7401', weight: 1, zone: '' },
];

const STATUS = {
  name: 'n1',
  address: '127.0.0.1:7400',
  clusterId: 'c0ffee',
  epoch: 4,
  uptimeMs: 7_260_000,
  software: '0.1.0',
  state: 'serving',
  replicas: 5,
  readQuorum: 0,
  writeQuorum: 2,
  effectiveReplicas: 3,
  underReplicated: true,
  members: [
    { ...MEMBERS[0], state: 'self', rttMs: null, clockOffsetMs: null, share: 0.3333 },
    { ...MEMBERS[2], state: 'alive', rttMs: 0.21, clockOffsetMs: -3.4, share: 0.3334 },
    {
      ...MEMBERS[1],
      state: 'unreachable',
      reachable: false,
      problem: 'timeout',
      rttMs: 12,
      clockOffsetMs: 250,
      share: 0.3333,
    },
  ],
  storage: {
    engine: 'log',
    fsync: 'everysec',
    state: 'ok',
    cacheRecords: 12_345,
    corruptRecords: 2,
    diskBytes: 4_194_304,
    liveBytes: 3_145_728,
    entries: 30_000,
    indexBytes: 1_048_576,
    merges: 7,
    isMerging: true,
  },
  requests: { reads: 1000, writes: 200, readRepairs: 3, hedges: 4, resends: 5, failures: 6, inFlight: 7 },
  clientRequests: { reads: 1000, writes: 200, failures: 6 },
  connections: { clients: 2, peers: 4 },
  cpu: { userUs: 1_500_000, systemUs: 250_000 },
  memory: { rssBytes: 88_187_085 },
};

function cluster(): FakeClient {
  const client = new FakeClient(new AutoClock());
  client.ringInfo = {
    clusterId: 'c0ffee',
    epoch: 4,
    replicas: 3,
    readQuorum: 0,
    writeQuorum: 2,
    members: MEMBERS,
    live: ['n1', 'n2'],
    self: 'n1',
  };
  client.statusOf.set('', STATUS);
  client.statusOf.set('127.0.0.1:7400', STATUS);
  client.statusOf.set('127.0.0.1:7401', {
    ...STATUS,
    name: 'n2',
    state: 'joining',
    members: [],
    requests: 'none',
    clientRequests: 'none',
  });
  return client;
}

test('status shows the queried node and a summary of each other member', async (t) => {
  const { output, exitCode } = await kvcli(['status'], { client: cluster() });
  t.equal(exitCode, 0);
  t.equal(
    output.text,
    `n1 at 127.0.0.1:7400 is up
! requests fail for all keys, because too few of their replicas can serve: bring back at least one of n2, n10
  critical: those reads and writes get QUORUM_UNAVAILABLE
! n2: not in a cluster yet; contacting the --join addresses: see the log for their replies
  warning: requests through this node fail
! n10 is down (timeout): start it or reconnect it, and keep its data, which may be the only copy of some writes; if it is lost for good, see "Troubleshoot" in the manual
  warning: its keys have one replica fewer, and need a quorum among the others
! n1, n2: 2 corrupt records found on disk: the node repairs them from the other replicas; check the system log, and replace the disk if this recurs
  warning: the other replicas serve a key until it is repaired
! under-replicated, with 3 of 5 replicas for each key: add nodes
  warning: keys survive fewer failures
cluster   c0ffee, epoch 4, 3 members
replicas  3; a majority to read, 2 to write
up        2h 1m, version 0.1.0

NAME  ADDRESS         STATE    SINCE    CLOCK   SHARE  HINTS  IN SYNC
n1    127.0.0.1:7400  up           -        -  33.3 %      -        -
n2    127.0.0.1:7401  joining      -    -3 ms  33.3 %      -        -
n10   127.0.0.1:7402  down         -  +250 ms  33.3 %      -        -
`,
  );
  const json = (await kvcli(['status', '--json'], { client: cluster() })).output.json;
  t.matchStrict(json, [
    {
      ...STATUS,
      others: [
        { name: 'n2', status: { name: 'n2', state: 'joining' } },
        { name: 'n10', problem: /refused/ },
      ],
    },
  ]);
});

test('status --verbose shows everything', async (t) => {
  const { output } = await kvcli(['status', '--verbose'], { client: cluster() });
  for (const line of [
    'storage      log, fsync everysec, ok, 12,345 cached records',
    'disk         4.0 MiB, 75 % live; 7 merges, one in progress',
    'index        30,000 entries in 1.0 MiB of memory',
    'requests     1,000 reads, 200 writes, 6 failures, 7 in flight',
    'repairs      3 read repairs, 4 hedged reads, 5 resent writes',
    'connections  2 from clients, 4 with peers',
    'cpu          1.5 s user, 250 ms system',
    'memory       84.1 MiB',
    'hints        none',
    'compared     with no peer yet',
  ])
    t.ok(output.text.includes(`\n${line}\n`), line);
});

test('status tries the next -h address when the first is unreachable', async (t) => {
  const client = cluster();
  const { output } = await kvcli(['-h', '127.0.0.1:7402,127.0.0.1:7400', 'status'], { client });
  t.matchStrict(output.text, /^n1 at/);
  const none = await kvcli(['-h', '127.0.0.1:7402', 'status'], { client });
  t.equal(none.exitCode, 2);
  t.matchStrict(none.output.notes, [/CONNECT_FAILED: cannot connect to 127.0.0.1:7402/]);
});

test('status --all asks every member, and fails when one does not answer', async (t) => {
  const { output, exitCode } = await kvcli(['status', '--all'], { client: cluster() });
  t.equal(exitCode, 2);
  t.equal(
    output.text,
    `NAME  ADDRESS         STATE       UP  READS  WRITES  REPAIRS  FAILURES  CLIENTS    MEMORY  VERSION
n1    127.0.0.1:7400  up       2h 1m  1,000     200        3         6        2  84.1 MiB  0.1.0
n2    127.0.0.1:7401  joining  2h 1m      -       -        -         -        2  84.1 MiB  0.1.0
n10   127.0.0.1:7402  down         -      -       -        -         -        -         -  -
`,
  );
  t.matchStrict(
    output.notes.filter((note) => note.startsWith('!')),
    [
      /^! requests fail for all keys/,
      /^! n2: not in a cluster yet/,
      /^! n10 is down \(cannot connect to 127.0.0.1:7402: connection refused\)/,
      /^! n1, n2: 2 corrupt records/,
      /^! n1, n2: under-replicated/,
    ],
  );
  const json = (await kvcli(['status', '--all', '--json'], { client: cluster() })).output.json;
  t.equal(json.length, 3);
  t.matchStrict(json[2], { name: 'n10', state: 'no answer', problem: /refused/ });
});

test('members', async (t) => {
  const { output } = await kvcli(['members'], { client: cluster() });
  t.matchStrict(output.text, /^NAME {2}ADDRESS {9}STATE/);
  t.equal(output.text.split('\n').length, 5);
  t.equal((await kvcli(['members', '--json'], { client: cluster() })).output.json.length, 3);
});

test('ring shows the configuration and the share of each member', async (t) => {
  const { output, exitCode } = await kvcli(['ring'], { client: cluster() });
  t.equal(exitCode, 0);
  t.equal(
    output.text,
    `cluster      c0ffee
epoch        4
replicas     3; a majority to read, 2 to write
answered by  n1

NAME  ADDRESS         LIVE  ZONE  WEIGHT  SLOTS   SHARE
n1    127.0.0.1:7400  yes   east       1  2,048  16.7 %
n2    127.0.0.1:7401  yes   -          1  6,144  50.0 %
n10   127.0.0.1:7402  no    west       1  4,096  33.3 %
`,
  );
  const json = (await kvcli(['ring', '--json'], { client: cluster() })).output.json;
  t.matchStrict(json, [
    {
      epoch: 4,
      members: [{ name: 'n1', slots: 2048, live: true }, { name: 'n10', live: false }, { name: 'n2' }],
    },
  ]);
});

test('owners', async (t) => {
  const { output } = await kvcli(['owners', 'user:7'], { client: cluster() });
  t.equal(
    output.text,
    `key   "user:7"
slot  1234 of 4096
hash  4d2f00ff00ff00ff

NAME  ADDRESS         LIVE
n2    127.0.0.1:7401  yes
n1    127.0.0.1:7400  no
`,
  );
  const json = (await kvcli(['owners', 'user:7', '--json'], { client: cluster() })).output.json;
  t.matchStrict(json, [{ key: 'user:7', slot: 1234, owners: [{ name: 'n2', live: true }, { name: 'n1' }] }]);
});

test('colour does not shift columns', async (t) => {
  const { green } = colour(true);
  const columns = [{ title: 'A' }, { title: 'B', align: 'right' }] as const;
  const rows = [
    [green('x'), '1'],
    ['漢字', '22'],
  ];
  const shown = filterOutput(renderTable(columns, rows, { colour: colour(true) }), true);
  t.ok(shown.includes('\x1b[32mx\x1b[39m'), 'coloured');
  const plain = renderTable(columns, [['x', '1'], rows[1]!], { colour: colour(false) });
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are what colour is made of.
  t.equal(shown.replace(/\x1b\[\d+m/g, ''), plain);
  t.equal(plain, 'A      B\nx      1\n漢字  22\n');
});

test('a table that is too wide drops only its least important columns', async (t) => {
  const columns = [
    { title: 'NAME' },
    { title: 'INC', dropOrder: 2 },
    { title: 'ZONE', dropOrder: 1 },
    { title: 'STATE' },
  ];
  const rows = [['storage-eu-1', '1', 'eu-west-1', 'faulty']];
  const titlesIn = (width: number) =>
    renderTable(columns, rows, { colour: colour(true), width })
      .split('\n')[0]!
      .match(/[A-Z]{3,}/g);
  t.strictSame(titlesIn(36), ['NAME', 'INC', 'ZONE', 'STATE']);
  t.strictSame(titlesIn(35), ['NAME', 'ZONE', 'STATE']);
  t.strictSame(titlesIn(30), ['NAME', 'STATE']);
  t.strictSame(titlesIn(5), ['NAME', 'STATE']);
});
