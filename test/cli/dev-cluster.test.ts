import { resolve } from 'node:path';
import { test } from 'tap';
import type { ChildExit, ChildListeners, ChildNode } from '../../cli/dev/child-node.ts';
import type { AddResult } from '../../cli/dev/control.ts';
import { type DevOptions, runDevCluster } from '../../cli/dev/dev-cluster.ts';
import { describeExit } from '../../cli/dev/dev-node.ts';
import { readLogLine } from '../../cli/dev/log-line.ts';
import type { FetchStatuses } from '../../cli/dev/replication-wait.ts';
import { shellWord } from '../../cli/text/shell-word.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeProcess } from './fake-process.ts';
import { MemoryOutput } from './memory-output.ts';

/** A child process as the operating system would have it: it ends only when it is killed or ends by itself. */
class FakeChild implements ChildNode {
  readonly pid: number;
  readonly args: readonly string[];
  readonly exited: Promise<ChildExit>;
  readonly signals: string[] = [];
  /** What it does with a SIGTERM; SIGKILL always ends it. */
  obeys = true;
  readonly #listeners: ChildListeners;
  #resolve: (exit: ChildExit) => void = () => {};

  constructor(pid: number, args: readonly string[], listeners: ChildListeners) {
    this.pid = pid;
    this.args = args;
    this.#listeners = listeners;
    this.exited = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  get name(): string {
    return this.args[this.args.indexOf('--name') + 1]!;
  }

  serve(): void {
    this.#listeners.onOutput(`kvd: ${this.name} serves on ${this.args[this.args.indexOf('--listen') + 1]}`);
  }

  log(line: string): void {
    this.#listeners.onLog(line);
  }

  end(exit: Partial<ChildExit>): void {
    this.#resolve({ code: null, signal: null, ...exit });
  }

  kill(signal: 'SIGTERM' | 'SIGKILL'): void {
    this.signals.push(signal);
    if (signal === 'SIGKILL') this.end({ signal });
    else if (this.obeys) this.end({ code: 0 });
  }
}

interface Dev {
  readonly exitCode: Promise<number>;
  readonly children: FakeChild[];
  /** The addresses of each connection that the load has asked for. */
  readonly loads: (readonly string[])[];
  readonly output: MemoryOutput;
  readonly process: FakeProcess;
  readonly clock: AutoClock;
  /** What `kvcli dev add` does. */
  readonly add: () => Promise<AddResult>;
}

const PROGRAMS = {
  alias: "alias kvcli='node /opt/kvcli.js'",
  kvcli: 'node /opt/kvcli.js',
  kvd: 'node /opt/kvd.js',
};
const OPTIONS: DevOptions = { nodes: 3, basePort: 7400, data: './data', nodeOptions: [], verbose: false };

function dev(
  options: Partial<DevOptions> = {},
  onSpawn: (child: FakeChild) => void = (child) => child.serve(),
  existing: string[] = [],
  isPortFree: (host: string, port: number) => Promise<boolean> = async () => true,
  askMembers: (address: string) => Promise<string[]> = async () => [],
  askStatuses: FetchStatuses = async () => [],
): Dev {
  const children: FakeChild[] = [];
  const loads: (readonly string[])[] = [];
  const output = new MemoryOutput();
  const process = new FakeProcess();
  const clock = new AutoClock();
  let add: () => Promise<AddResult> = async () => ({ problem: 'nobody listens' });
  const exitCode = runDevCluster(
    { ...OPTIONS, ...options },
    {
      output,
      clock,
      signals: process,
      isPortFree,
      programs: PROGRAMS,
      listenForAdd: async (_port, onAdd) => {
        add = onAdd;
        return { close() {} };
      },
      fetchMembers: askMembers,
      fetchStatuses: askStatuses,
      connectLoad: (addresses) => {
        loads.push(addresses);
        return new Promise(() => {});
      },
      list: async (directory) =>
        directory === './data'
          ? existing
          : existing.includes(directory.slice('data/'.length))
            ? ['CURRENT']
            : [],
      spawn: (args, listeners) => {
        const child = new FakeChild(1000 + children.length, args, listeners);
        children.push(child);
        setImmediate(() => onSpawn(child));
        return child;
      },
    },
  );
  return { exitCode, children, loads, output, process, clock, add: () => add() };
}

async function turns(count = 40): Promise<void> {
  for (let i = 0; i < count; i += 1) await new Promise((resolve) => setImmediate(resolve));
}

/** As `dev`, once all nodes serve. */
async function devUp(options: Partial<DevOptions> = {}): Promise<Dev> {
  const started = dev(options);
  await turns();
  return started;
}

test('the load runs and is announced only with --load', async (t) => {
  const [plain, loaded] = [await devUp(), await devUp({ load: true })];
  t.strictSame(plain.loads, []);
  t.notMatch(plain.output.text, /demo load/);
  t.strictSame(loaded.loads, [['127.0.0.1:7400', '127.0.0.1:7401', '127.0.0.1:7402']]);
  t.matchStrict(loaded.output.text, /^A demo load sends about 100 requests a second .* "demo:"\.$/m);
});

test('a first node without data joins those that have some', async (t) => {
  const { children } = dev({}, (child) => child.serve(), ['n2', 'n3']);
  await turns();
  t.strictSame(
    children.map((child) => [child.name, child.args[child.args.indexOf('--join') + 1]]),
    [
      ['n2', '--name'],
      ['n3', '127.0.0.1:7401'],
      ['n1', '127.0.0.1:7401'],
    ],
  );
});

test('a former member is not used as a seed', async (t) => {
  const endFirst = (child: FakeChild) => (child.name === 'n1' ? child.end({ code: 3 }) : child.serve());
  const joins = async (existing: string[]) => {
    const { children } = dev({}, endFirst, existing);
    await turns();
    return children.map(({ name, args }) => [name, /--join (\S+)/.exec(args.join(' '))?.[1]]);
  };
  t.strictSame(await joins(['n1', 'n2']), [
    ['n1', undefined],
    ['n2', '127.0.0.1:7400'],
    ['n3', '127.0.0.1:7401'],
  ]);
  t.strictSame(await joins(['n1']), [
    ['n1', undefined],
    ['n2', undefined],
    ['n3', '127.0.0.1:7401'],
  ]);
});

test('with a sentinel port, each node gets the next one, and the banner lists them', async (t) => {
  const { exitCode, children, output, process } = await devUp({ nodes: 2, sentinelPort: 26379 });
  t.matchStrict(children[1]!.args.join(' '), /--sentinel-listen 127.0.0.1:26380/);
  t.matchStrict(output.text, /^Sentinel ports.*: 127.0.0.1:26379,127.0.0.1:26380$/m);
  process.send('SIGTERM');
  await exitCode;
});

test('all nodes join the first, and the banner lists commands to try', async (t) => {
  const { exitCode, children, output, process, clock } = await devUp({ nodeOptions: ['--fsync', 'always'] });
  t.strictSame(
    children.map(({ args }) => args.join(' ')),
    [
      '--name n1 --listen 127.0.0.1:7400 --data data/n1 --http 127.0.0.1:8400 --redis-cluster-listen 127.0.0.1:9400 --fsync always',
      '--name n2 --listen 127.0.0.1:7401 --data data/n2 --join 127.0.0.1:7400 --http 127.0.0.1:8401 --redis-cluster-listen 127.0.0.1:9401 --fsync always',
      '--name n3 --listen 127.0.0.1:7402 --data data/n3 --join 127.0.0.1:7400 --http 127.0.0.1:8402 --redis-cluster-listen 127.0.0.1:9402 --fsync always',
    ],
  );
  t.equal(
    output.text,
    `NODE  ADDRESS          PID  DATA
n1    127.0.0.1:7400  1000  data/n1
n2    127.0.0.1:7401  1001  data/n2
n3    127.0.0.1:7402  1002  data/n3

Web console: http://127.0.0.1:8400/

3 nodes serve requests. Try these in another terminal:

  alias kvcli='node /opt/kvcli.js'
  kvcli set greeting hello
  kvcli get greeting
  kvcli status

Ports for Redis clients in cluster mode: 127.0.0.1:9400,127.0.0.1:9401,127.0.0.1:9402
Ctrl-C stops all nodes and keeps their data.
`,
  );
  process.send('SIGINT');
  t.equal(await exitCode, 0);
  t.strictSame(
    children.map(({ signals }) => signals),
    [['SIGTERM'], ['SIGTERM'], ['SIGTERM']],
  );
  t.strictSame(output.notes, []);
  t.equal(clock.pending, 0, 'nothing keeps the process');
});

test('other ports are named in the commands', async (t) => {
  const { exitCode, output, process } = await devUp({ basePort: 7500, nodes: 1 });
  t.matchStrict(
    output.text,
    / {2}kvcli -h 127\.0\.0\.1:7500 status\n\n.*cluster mode: 127\.0\.0\.1:9500\nCtrl-C/,
  );
  process.send('SIGTERM');
  t.equal(await exitCode, 0);
});

test('nodes without data wait for one that has some, but not for ever', async (t) => {
  const serveOthers = (child: FakeChild) => {
    if (child.name !== 'n1') child.serve();
  };
  const { exitCode, children, process, clock } = dev({}, serveOthers, ['n1']);
  const startMs = clock.nowMs;
  while (children.length < 2) await turns(1);
  t.equal(clock.nowMs - startMs, 5000);
  children[0]!.serve();
  await turns();
  process.send('SIGINT');
  t.equal(await exitCode, 0);
});

test('children that do not stop are killed after four seconds', async (t) => {
  const { exitCode, children, process, clock } = await devUp();
  children[1]!.obeys = false;
  const startMs = clock.nowMs;
  process.send('SIGTERM');
  t.equal(await exitCode, 0);
  t.equal(clock.nowMs - startMs, 4000);
  t.strictSame(
    children.map(({ signals }) => signals),
    [['SIGTERM'], ['SIGTERM', 'SIGKILL'], ['SIGTERM']],
  );
});

test('a node that dies is reported once, with its restart command', async (t) => {
  const { exitCode, children, output, process } = await devUp({ data: './my data' });
  children[0]!.end({ signal: 'SIGKILL' });
  await turns();
  children[1]!.log('{"level":"warn","msg":"a member is down","event":"down","member":"n1"}');
  t.strictSame(output.notes, [
    'n1 │ (pid 1000) was killed by SIGKILL',
    `restart it with:\n  node /opt/kvd.js --name n1 --listen 127.0.0.1:7400 --data '${resolve('my data/n1')}' --join 127.0.0.1:7401 --http 127.0.0.1:8400 --redis-cluster-listen 127.0.0.1:9400`,
  ]);
  t.equal(children.length, 3, 'it is not started again');
  process.send('SIGINT');
  t.equal(await exitCode, 0);
  t.strictSame(children[0]!.signals, [], 'its pid may belong to another process by now');
});

test('kvd dev exits 1 when the last node has died', async (t) => {
  const { exitCode, children, output } = await devUp();
  for (const child of children) child.end({ code: 1 });
  t.equal(await exitCode, 1);
  t.equal(output.notes.at(-1), 'kvd dev: all nodes have exited');
});

test('a node that dies during startup stops the cluster', async (t) => {
  const { exitCode, children, output, clock } = dev({}, (child) => {
    if (child.name === 'n1') child.serve();
    if (child.name !== 'n2') return;
    child.log('kvd: 127.0.0.1:7401 is taken by another program');
    child.end({ code: 1 });
  });
  const startMs = clock.nowMs;
  t.equal(await exitCode, 1);
  t.ok(clock.nowMs - startMs < 60_000, 'n3 is not waited for');
  t.matchStrict(output.notes, [
    /^n2 │ kvd: 127\.0\.0\.1:7401 is taken/,
    'n2 │ (pid 1001) exited with code 1',
  ]);
  t.equal(output.notes.length, 2);
  t.equal(output.text, '');
  t.strictSame([children[0]!.signals, children[1]!.signals], [['SIGTERM'], []]);
});

test('a node that does not come up is named after a minute', async (t) => {
  const { exitCode, output, clock } = dev({}, (child) => {
    if (child.name !== 'n3') child.serve();
  });
  const startMs = clock.nowMs;
  t.equal(await exitCode, 1);
  t.strictSame(output.notes, ['kvd dev: n3 did not start within 60 s']);
  t.equal(clock.nowMs - startMs, 60_000);
});

test('Ctrl-C while they start stops what has been started', async (t) => {
  const { exitCode, children, process } = dev({}, () => {});
  await new Promise((resolve) => setImmediate(resolve));
  process.send('SIGINT');
  t.equal(await exitCode, 0);
  t.strictSame(
    children.map(({ signals }) => signals),
    [['SIGTERM'], ['SIGTERM'], ['SIGTERM']],
  );
});

test('the banner waits until every slot has its replicas, or warns', async (t) => {
  const members = [{ weight: 1 }, { weight: 0, goal: { weight: 1 } }];
  const cases: [pollsNeeded: number, notes: string[]][] = [
    [5, []],
    [Infinity, ['kvd dev: the cluster is not healthy yet: some slots have 1 of 2 replicas']],
  ];
  for (const [pollsNeeded, notes] of cases) {
    let polls = 0;
    const { exitCode, output, process } = dev({}, undefined, [], undefined, undefined, async () => {
      if (output.text !== '') t.fail('the welcome came before the last poll');
      return [{ state: 'serving', replicas: 3, effectiveReplicas: ++polls < pollsNeeded ? 1 : 2, members }];
    });
    await turns(500);
    t.ok(polls >= 5, `${polls} polls`);
    t.matchStrict(output.text, /3 nodes serve/);
    t.strictSame(output.notes, notes);
    process.send('SIGTERM');
    await exitCode;
  }
});

test('nodes with data get the addresses of all the others, in case the ports have changed', async (t) => {
  const { children } = dev({}, undefined, ['n1', 'n2', 'n3']);
  await turns();
  t.strictSame(
    children.map(({ args }) => /--join (\S+)/.exec(args.join(' '))?.[1]),
    [undefined, '127.0.0.1:7400,127.0.0.1:7402', '127.0.0.1:7400,127.0.0.1:7401'],
  );
});

test('nodes that never connect are not reported as serving', async (t) => {
  const members = [
    { name: 'n1', state: 'self' },
    { name: 'n2', state: 'faulty', reachable: false },
    { name: 'n9', state: 'faulty', reachable: false },
  ];
  const { exitCode, output } = dev({ nodes: 2 }, undefined, ['n1', 'n2'], undefined, undefined, async () => [
    { name: 'n1', state: 'serving', members },
    { name: 'n2', state: 'serving' },
  ]);
  t.equal(await exitCode, 1);
  t.equal(output.text, '');
  t.matchStrict(output.notes, [
    /^kvd dev: the cluster did not form: n1 cannot reach n2 \(network\); run it with/,
  ]);
});

test('a taken port is named, with ports that are free', async (t) => {
  const output = new MemoryOutput();
  const run = (isPortFree: (host: string, port: number) => Promise<boolean>) =>
    runDevCluster(OPTIONS, {
      output,
      clock: new AutoClock(),
      signals: new FakeProcess(),
      isPortFree,
      programs: PROGRAMS,
      list: async () => [],
      listenForAdd: async () => ({ close() {} }),
      fetchMembers: async () => [],
      fetchStatuses: async () => [],
      connectLoad: () => Promise.reject(new Error('no load is expected')),
      spawn: () => {
        throw new Error('nothing may be started');
      },
    });
  t.equal(await run(async (_, port) => port !== 7402 && port !== 7500), 1);
  t.equal(await run(async () => false), 1);
  t.strictSame(output.notes, [
    'kvd dev: port 7402 on 127.0.0.1 is taken by another program; stop it, or use other ports: --base-port 7600 --data ./data-7600',
    'kvd dev: port 7400 on 127.0.0.1 is taken by another program; stop it, or use other ports: --base-port PORT --data ./data-PORT',
  ]);
});

test('HTTP or cluster mode is disabled when one of its ports is taken or out of range', async (t) => {
  for (const [basePort, port, clusterPort] of [
    [7400, 8401, 9402],
    [65_000, 66_002, 67_002],
  ] as const) {
    const { exitCode, children, output, process } = dev(
      { basePort },
      undefined,
      [],
      async (_, p) => p !== 8401 && p !== 9402,
    );
    await turns();
    t.strictSame(output.notes, [
      `kvd dev: port ${port} on 127.0.0.1 is unavailable, so HTTP is disabled`,
      `kvd dev: port ${clusterPort} on 127.0.0.1 is unavailable, so Redis cluster mode is disabled`,
    ]);
    t.notMatch(output.text, /Web console/);
    t.equal(children.length, 3);
    for (const { args } of children)
      t.notOk(args.includes('--http') || args.includes('--redis-cluster-listen'));
    process.send('SIGINT');
    t.equal(await exitCode, 0);
  }
});

test('members from an earlier run that are not started are named, unless they have left', async (t) => {
  const existing = ['n1', 'n2', 'n10', 'n4', 'n3.old', 'other'];
  const down = async () => Promise.reject(new Error('down'));
  const cases: [notes: RegExp[], askMembers: () => Promise<string[]>][] = [
    [
      [/^kvd dev: n4, n10 from an earlier run are members .*--nodes 10, or use/],
      async () => ['n1', 'n4', 'n10'],
    ],
    [
      [/^kvd dev: n4 from an earlier run is a member .*--nodes 4, or use/],
      async () => ['n1', 'n2', 'n3', 'n4'],
    ],
    [[], async () => ['n1', 'n2', 'n3']],
    [[/^kvd dev: n4, n10 from an earlier run may be members /], down],
  ];
  for (const [notes, askMembers] of cases) {
    const { exitCode, output, process } = dev({}, undefined, existing, undefined, askMembers);
    await turns();
    t.equal(output.notes.length, notes.length, output.notes.join());
    t.matchStrict(output.notes, notes);
    t.matchStrict(output.text, /3 nodes serve/);
    process.send('SIGINT');
    t.equal(await exitCode, 0);
  }
});

test('log lines: warnings always, routine lines only with --verbose', async (t) => {
  const info = '{"level":"info","time":"2026-01-01T00:00:00.000Z","node":"n1","msg":"joined","epoch":4}';
  const warn =
    '{"level":"warn","time":"2026-01-01T00:00:00.000Z","node":"n1","msg":"unreachable","peer":"n2"}';
  // While they start, that is no alarm.
  const faulty =
    '{"level":"warn","time":"2026-01-01T00:00:00.000Z","node":"n1","msg":"a member is down","event":"down","member":"n2"}';
  const logging = (child: FakeChild) => {
    if (child.name === 'n1') for (const line of [info, warn, faulty, 'Error: crash']) child.log(line);
    child.serve();
  };
  const quiet = dev({}, logging);
  await turns();
  t.strictSame(quiet.output.notes, ['n1 │ WARN unreachable peer=n2', 'n1 │ Error: crash']);
  quiet.clock.nowMs += 60_000;
  for (const line of [info, faulty]) for (const i of [0, 2]) quiet.children[i]!.log(line);
  t.strictSame(quiet.output.notes.slice(2), ['n2 │ is not responding']);
  quiet.process.send('SIGINT');
  await quiet.exitCode;
  const verbose = dev({ verbose: true }, logging);
  await turns();
  t.equal(verbose.output.notes[0], 'n1 │ INFO joined epoch=4');
  verbose.process.send('SIGINT');
  await verbose.exitCode;
});

test('output that is not a log entry is shown unchanged', async (t) => {
  t.matchStrict(readLogLine('{"level":"error","msg":"x","err":{"code":5}}'), {
    text: 'ERROR x err={"code":5}',
    level: 'error',
  });
  t.strictSame(readLogLine('{broken'), { text: '{broken' });
  t.strictSame(readLogLine('{"msg":"no level"}'), { text: '{"msg":"no level"}' });
  t.equal(readLogLine('{"level":"odd","msg":"x"}').text, 'ODD x');
});

test('shell quoting and exit descriptions', async (t) => {
  t.strictSame(['a-b=/c:1', '', "it's", 'a b'].map(shellWord), ['a-b=/c:1', "''", "'it'\\''s'", "'a b'"]);
  t.equal(describeExit({ code: 3, signal: null }), 'exited with code 3');
  t.equal(describeExit({ code: null, signal: null, problem: 'ENOENT' }), 'could not be started: ENOENT');
});

test('another node joins when it is asked for, and is stopped with the others', async (t) => {
  const { add, exitCode, children, output, process } = await devUp();
  t.strictSame(await add(), { name: 'n4', address: '127.0.0.1:7403', pid: 1003, data: 'data/n4' });
  t.matchStrict(children[3]!.args.join(' '), /--name n4 .*--join 127\.0\.0\.1:7400 --http 127\.0\.0\.1:8403/);
  t.strictSame(output.notes, ['n4 │ (pid 1003) joined at 127.0.0.1:7403']);
  t.matchStrict(await add(), { name: 'n5' });
  process.send('SIGINT');
  t.equal(await exitCode, 0);
  t.strictSame(
    children.map(({ signals }) => signals.length),
    [1, 1, 1, 1, 1],
  );
  t.matchStrict(await add(), { problem: 'the cluster is stopping' });
});

test('dev add reports a node that fails to start or has no free port', async (t) => {
  const isPortFree = async (_host: string, port: number) => port !== 7404;
  const onSpawn = (child: FakeChild) => (child.name === 'n4' ? child.end({ code: 1 }) : child.serve());
  const { add, output } = dev({}, onSpawn, [], isPortFree);
  await turns();
  t.matchStrict(await add(), { problem: /n4 did not start/ });
  t.matchStrict(output.notes, [/n4 │ \(pid 1003\) exited with code 1/, /restart it with/]);
  t.matchStrict(await add(), { problem: /port 7404 .* is unavailable/ });
});

test('a removed node is reported, and is left out of the next banner', async (t) => {
  const { children, output, exitCode } = await devUp();
  children[1]!.end({ code: 3 });
  await turns();
  t.matchStrict(output.notes, [/^n2 │ has left the cluster; delete data\/n2 to let it join again$/]);
  children[0]!.end({ code: 1 });
  children[2]!.end({ code: 1 });
  t.equal(await exitCode, 1);

  const onSpawn = (child: FakeChild) => (child.name === 'n1' ? child.end({ code: 3 }) : child.serve());
  const again = dev({}, onSpawn, ['n1', 'n2', 'n3']);
  await turns();
  t.matchStrict(again.output.text, /\n2 nodes serve requests\. Try/);
  t.notMatch(again.output.text, /^n1/m);
  t.matchStrict(again.output.text, /http:\/\/127\.0\.0\.1:8401\/.*-h 127\.0\.0\.1:7401 get greeting/s);
  t.matchStrict(again.children.map(({ args }) => args.join(' ')).at(-1), '--name n3 ');
});
