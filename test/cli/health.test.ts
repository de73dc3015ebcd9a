/** What scripts wait for, what members do now, and rows as CSV. */
import { test } from 'tap';
import { definite } from '../../src/base/errors.ts';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { kvcli } from './kvcli-run.ts';
import { MemoryOutput } from './memory-output.ts';

const address = (n: number) => `127.0.0.1:${7399 + n}`;

/** Three members, which `onStatus` of the client can change. */
function cluster(states: readonly (string | undefined)[] = ['serving', 'serving', 'serving']): FakeClient {
  const client = new FakeClient(new AutoClock());
  const members = states.map((_, i) => ({ name: `n${i + 1}`, address: address(i + 1), weight: 1, zone: '' }));
  client.ringInfo = {
    clusterId: 'c0ffee',
    epoch: 1,
    replicas: 3,
    readQuorum: 0,
    writeQuorum: 0,
    members,
    live: [],
    self: 'n1',
  };
  for (const [i, state] of states.entries())
    if (state !== undefined) setStatus(client, i + 1, { state, members, clusterId: 'c0ffee' });
  return client;
}

function setStatus(client: FakeClient, n: number, change: ReportedStatus): void {
  const before = client.statusOf.get(address(n)) ?? { name: `n${n}`, address: address(n), uptimeMs: 1000 };
  client.statusOf.set(address(n), { ...before, ...change });
}

test('health lists the members that are not serving', async (t) => {
  const cases: [states: (string | undefined)[], args: string[], exitCode: number, text: string][] = [
    [['serving', 'serving', 'serving'], [], 0, '3 of 3 members serving\n'],
    [['serving', 'syncing', undefined], [], 2, '1 of 3 members serving; n2: recovering; n3: unresponsive\n'],
    [['serving'], ['--members', '3'], 2, '1 of 1 member serving; 2 members not yet joined\n'],
    [['joining'], ['--wait', '5s'], 2, '0 of 1 member serving; n1: joining\n'],
  ];
  for (const [states, args, exitCode, text] of cases) {
    const result = await kvcli(['health', ...args], { client: cluster(states) });
    t.strictSame([result.exitCode, result.output.text], [exitCode, text]);
  }
  const { output } = await kvcli(['health', '--json'], { client: cluster(['serving', undefined]) });
  const silent = await kvcli(['health'], { client: cluster(['serving', undefined]) });
  t.matchStrict(
    silent.output.notes,
    [/^! n2 is unresponsive .*refused.*: check its load/, /^ {2}warning: /, /requests succeed/],
    'the cause is on standard error',
  );
  const { conditions, ...rest } = output.json[0] as Record<string, unknown>;
  t.strictSame(rest, {
    healthy: false,
    members: 2,
    serving: 1,
    others: [{ name: 'n2', state: 'no answer' }],
  });
  t.matchStrict(conditions, [{ name: 'member-unresponsive', members: ['n2'], failsRequests: false }]);
});

test('health --can-stop says whether every key keeps its quorum without the member', async (t) => {
  const [up, full] = ['serving', { disk: { state: 'full' } }];
  const cutFromN3 = {
    members: [1, 2, 3].map((n) => ({ name: `n${n}`, address: address(n), reachable: n !== 3 })),
  };
  const [safe, noQuorum] = ['n2 may be stopped now', 'do not stop n2 now: some keys would have no quorum'];
  const cases: [states: (string | undefined)[], changeOfN1: ReportedStatus, verdict: string][] = [
    [[up, up, up], {}, safe],
    [[up, 'syncing', up], {}, safe],
    [[up, undefined, up], {}, safe],
    [[up, up, 'syncing'], {}, noQuorum],
    [[up, up, undefined], {}, noQuorum],
    [[up, up, up, up, undefined], {}, noQuorum],
    [[up, up, up], cutFromN3, noQuorum],
    [[up, up, up], { clusterId: 'another' }, noQuorum],
    [[up, up, up], full, 'do not stop n2 now: 4,096 slots would refuse new data'],
    [[up, up, up], { members: [] }, 'do not stop n2 now: not all members have joined'],
  ];
  for (const [states, change, verdict] of cases) {
    const client = cluster(states);
    setStatus(client, 1, change);
    const { exitCode, output } = await kvcli(['health', '--can-stop', 'n2'], { client });
    t.strictSame([output.text.split('\n')[1], exitCode], [verdict, verdict === safe ? 0 : 2], states.join());
  }
  const unknown = await kvcli(['health', '--can-stop', 'n9'], { client: cluster() });
  t.matchStrict([unknown.exitCode, unknown.output.notes[0]], [2, /no member is named "n9"/]);

  const client = cluster([up, 'syncing', 'syncing']);
  client.onStatus = () => {
    if (client.clock.monotonicMs() >= 3000) setStatus(client, 3, { state: up });
  };
  const { exitCode, output } = await kvcli(['health', '--can-stop', 'n2', '--wait', '--json'], { client });
  t.hasStrict([exitCode, output.json], [0, [{ healthy: false, stop: { name: 'n2', safe: true } }]]);
});

test('health --wait retries until all members serve, even if no node responds at first', async (t) => {
  const client = cluster(['joining', 'serving', 'serving']);
  client.onStatus = () => {
    if (client.clock.monotonicMs() >= 3000) setStatus(client, 1, { state: 'serving' });
  };
  const served = await kvcli(['health', '--wait'], { client });
  t.strictSame([served.exitCode, served.output.text], [0, '3 of 3 members serving\n']);
  t.equal(client.clock.monotonicMs(), 3000);
  const unreachable = { client: cluster(), connectError: definite('CONNECT_FAILED', 'cannot connect') };
  const failed = await kvcli(['health', '--wait', '2s'], unreachable);
  t.equal(failed.exitCode, 2);
  t.matchStrict(failed.output.notes, [/^kvcli: CONNECT_FAILED: cannot connect to 127\.0\.0\.1:7400/]);
  t.equal(unreachable.client.clock.monotonicMs(), 2000);
});

test('health fails while serving members still lack their replicas', async (t) => {
  const client = cluster();
  const joiner = { weight: 0, goal: { weight: 1 } };
  const members = [1, 2, 3].map((n) => ({
    name: `n${n}`,
    address: address(n),
    ...(n > 1 ? joiner : { weight: 1 }),
  }));
  const setReplicas = (effectiveReplicas: number): void => {
    for (const n of [1, 2, 3])
      setStatus(client, n, {
        replicas: 3,
        effectiveReplicas,
        underReplicated: effectiveReplicas < 3,
        members,
      });
  };
  setReplicas(1);
  const early = await kvcli(['health', '--members', '3'], { client });
  t.strictSame(
    [early.exitCode, early.output.text],
    [2, '3 of 3 members serving; some slots have 1 of 3 replicas\n'],
  );
  const { output } = await kvcli(['health', '--json'], { client });
  t.matchStrict(output.json, [{ healthy: false, replication: ['some slots have 1 of 3 replicas'] }]);
  const status = await kvcli(['status'], { client });
  t.matchStrict(status.output.text, /with 1 of 3 replicas for each key: wait while data is copied/);
  client.onStatus = () => {
    if (client.clock.monotonicMs() >= 3000) setReplicas(3);
  };
  const waited = await kvcli(['health', '--wait', '--members', '3'], { client });
  t.strictSame([waited.exitCode, client.clock.monotonicMs()], [0, 3000]);
});

test('top: rates of each member and of all, redirected once', async (t) => {
  const client = cluster(['serving', 'serving', undefined]);
  client.onStatus = (asked) => {
    const seconds = client.clock.monotonicMs() / 1000;
    const n = asked === address(1) ? 1 : 2;
    const requests = { reads: 5000 + 1000 * seconds * n, writes: 10 * seconds, failures: 0 };
    setStatus(client, n, {
      requests,
      clientRequests: requests,
      cpu: { userUs: 5e5 * seconds, systemUs: 0 },
      uptimeMs: 1000 * seconds + 1,
    });
  };
  const { output, exitCode } = await kvcli(['top', '--every', '2s'], { client });
  t.equal(exitCode, 0);
  t.equal(
    output.text,
    `NAME  STATE         READS/S  WRITES/S  FAILURES/S  CLIENTS    CPU  MEMORY
n1    up              1,000        10           0        -   50 %       -
n2    up              2,000        10           0        -   50 %       -
n3    unresponsive        -         -           -        -      -       -
all                   3,000        20           0           100 %
`,
  );
});

test('top on a terminal goes on until Ctrl-C', async (t) => {
  const client = cluster();
  const interrupt = new AbortController();
  let looks = 0;
  client.onStatus = () => {
    looks += 1;
    if (looks > 9) interrupt.abort();
  };
  const output = new MemoryOutput(true);
  const { exitCode } = await kvcli(['top'], { client, output, signal: interrupt.signal });
  t.equal(exitCode, 0);
  t.equal(output.text.match(/READS\/S/g)?.length, 3);
});

test('--output csv: rows for a spreadsheet, records as an export has them', async (t) => {
  const client = cluster(['serving', undefined]);
  client.put('a', '=1+1', Date.UTC(2031, 0, 1));
  client.put('b', 'x,"y"');
  const cases: [args: string[], text: string][] = [
    [
      ['mget', 'a', 'b'],
      'key,value,expiresAt,keyBase64,valueBase64\na,\'=1+1,1924992000000,,\nb,"x,""y""",,,\n',
    ],
    [['exists', 'a', 'b'], 'key,exists\na,true\nb,true\n'],
    [['members'], 'name,address,weight,zone\nn1,127.0.0.1:7400,1,\nn2,127.0.0.1:7401,1,\n'],
    [['health'], 'healthy,members,serving,others\nfalse,2,1,"[{""name"":""n2"",""state"":""no answer""}]"\n'],
    [['scan', 'none'], ''],
    [['scan', 'b'], 'key,expiresAt,keyBase64\nb,,\n'],
    [['mget', 'none'], ''],
  ];
  for (const [args, text] of cases) {
    const { output } = await kvcli([...args, '--output', 'csv'], { client });
    t.equal(output.text, text, args.join(' '));
  }
  const { output } = await kvcli(['scan', '--values', '--output', 'csv'], { client });
  const imported = await kvcli(['import', '-'], { input: output.text });
  t.strictSame([imported.client.peek('a'), imported.client.peek('b')], [client.peek('a'), client.peek('b')]);
  t.strictSame((await kvcli(['exists', 'a', '--output', 'json'], { client })).output.json, [
    { key: 'a', exists: true },
  ]);
  t.matchStrict((await kvcli(['--json', 'ring', '--output', 'csv'])).output.notes, [
    /are mutually exclusive/,
  ]);
});
