import { test } from 'tap';
import { runKvd } from '../../cli/kvd-main.ts';
import type { NodeOptions, RunningNode, Serve } from '../../cli/node/server.ts';
import { definite } from '../../src/base/errors.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeProcess } from './fake-process.ts';
import { MemoryOutput } from './memory-output.ts';

/** A node that runs until it is told otherwise. */
class FakeNode implements RunningNode {
  readonly name = 'n1';
  readonly address = '127.0.0.1:7400';
  readonly stopped: Promise<void>;
  stops = 0;
  /** What `stop()` waits for. */
  stopping: Promise<void> = Promise.resolve();
  end: (error?: Error) => void = () => {};

  constructor() {
    this.stopped = new Promise((resolve, reject) => {
      this.end = (error) => (error === undefined ? resolve() : reject(error));
    });
  }

  async stop(): Promise<void> {
    this.stops += 1;
    await this.stopping;
    this.end();
  }
}

interface Run {
  readonly exitCode: Promise<number>;
  readonly output: MemoryOutput;
  readonly process: FakeProcess;
  readonly clock: AutoClock;
  readonly node: FakeNode;
  readonly served: NodeOptions[];
}

function kvd(
  args: string[],
  options: { serve?: Serve; env?: Record<string, string>; process?: FakeProcess } = {},
): Run {
  const node = new FakeNode();
  const served: NodeOptions[] = [];
  const output = new MemoryOutput();
  const process = options.process ?? new FakeProcess();
  const clock = new AutoClock();
  const serve: Serve = async (nodeOptions) => {
    served.push(nodeOptions);
    return options.serve === undefined ? node : options.serve(nodeOptions);
  };
  const exitCode = runKvd(args, {
    serve,
    output,
    clock,
    env: options.env ?? {},
    process,
    spawn: () => {
      throw new Error('no child is expected');
    },
    isPortFree: async () => false,
    list: async () => [],
    programs: async () => ({ alias: undefined, kvcli: 'kvcli', kvd: 'kvd' }),
    listenForAdd: async () => ({ close() {} }),
    queries: () => ({
      fetchMembers: async () => [],
      fetchStatuses: async () => [],
      connectLoad: () => Promise.reject(new Error('no load is expected')),
    }),
  });
  return { exitCode, output, process, clock, node, served };
}

async function turns(count = 20): Promise<void> {
  for (let i = 0; i < count; i += 1) await new Promise((resolve) => setImmediate(resolve));
}

test('a node: one line when it serves, a graceful stop at SIGTERM and SIGINT', async (t) => {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    const { exitCode, output, process, node, served } = kvd(['--name', 'n1', '--fsync', 'always'], {
      env: { QUORAL_FSYNC: 'never', QUORAL_ZONE: 'east' },
    });
    await turns();
    t.equal(output.text, 'kvd: n1 serves on 127.0.0.1:7400\n');
    t.matchStrict(served, [{ name: 'n1', fsync: 'always', zone: 'east', storage: 'auto' }]);
    process.send(signal);
    t.equal(await exitCode, 0);
    t.equal(node.stops, 1);
    t.strictSame([output.notes, process.exits], [[], []]);
  }
});

test('an unknown variable gets a warning before a missing option gets its error', async (t) => {
  const { exitCode, output } = kvd([], { env: { QUORAL_NAEM: 'n1' } });
  t.equal(await exitCode, 1);
  t.matchStrict(output.notes, [
    /^kvd: warning: unknown variable QUORAL_NAEM is ignored; did you mean QUORAL_NAME\?$/,
    /missing node name/,
  ]);
});

test('kvd dev warns of an unknown variable', async (t) => {
  const { exitCode, output } = kvd(['dev'], { env: { QUORAL_FSYNCH: 'always' } });
  await exitCode;
  t.matchStrict(output.notes[0], /QUORAL_FSYNCH is ignored; did you mean QUORAL_FSYNC\?/);
});

test('unused signals are ignored', async (t) => {
  const { exitCode, process, node } = kvd(['--name', 'n1']);
  await turns();
  for (const signal of ['SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) t.ok(process.send(signal), signal);
  await turns();
  t.strictSame([node.stops, process.exits], [0, []]);
  process.send('SIGTERM');
  t.equal(await exitCode, 0);
});

test('a second signal ends the node at once, unless it repeats the first immediately', async (t) => {
  const { exitCode, process, node, clock } = kvd(['--name', 'n1']);
  await turns();
  let release = () => {};
  node.stopping = new Promise((resolve) => {
    release = resolve;
  });
  process.send('SIGINT');
  clock.nowMs += 400;
  process.send('SIGINT');
  t.strictSame(process.exits, []);
  clock.nowMs += 100;
  process.send('SIGINT');
  t.strictSame(process.exits, [130]);
  release();
  t.equal(await exitCode, 0);
});

test('a signal before it serves ends it at once', async (t) => {
  const { process } = kvd(['--name', 'n1'], { serve: () => new Promise(() => {}) });
  await turns();
  process.send('SIGTERM');
  t.strictSame(process.exits, [143]);
});

test('a failed node reports its error and exits 1, and one that stops by itself exits 0', async (t) => {
  const failing = kvd(['--name', 'n1']);
  await turns();
  failing.node.end(definite('STORAGE_FAILED', 'no space left on device'));
  t.equal(await failing.exitCode, 1);
  t.strictSame(failing.output.notes, ['kvd: n1 stopped: STORAGE_FAILED: no space left on device']);
  const ending = kvd(['--name', 'n1']);
  await turns();
  ending.node.end();
  t.equal(await ending.exitCode, 0);
});

test('a removed node reports that, with its own exit code', async (t) => {
  const removed = definite('REMOVED', 'this node was removed from its cluster');
  const running = kvd(['--name', 'n1']);
  await turns();
  running.node.end(removed);
  t.equal(await running.exitCode, 3);
  t.strictSame(running.output.notes, ['kvd: n1 stopped: REMOVED: this node was removed from its cluster']);
  const again = kvd(['--name', 'n1'], { serve: () => Promise.reject(removed) });
  t.equal(await again.exitCode, 3);
});

test('a failed start is explained in one line', async (t) => {
  const system = (code: string) => Object.assign(new Error(`listen ${code}`), { code });
  const cases: [Error, string][] = [
    [
      definite('CONNECT_FAILED', 'cannot listen', system('EADDRINUSE')),
      'kvd: 127.0.0.1:7400 is taken by another program; stop it, or choose another address with --listen',
    ],
    [
      system('EADDRNOTAVAIL'),
      'kvd: 127.0.0.1:7400 is not an address of this machine; choose another one with --listen',
    ],
    [system('EACCES'), 'kvd: n1 has no permission to use ./data/n1 or 127.0.0.1:7400: listen EACCES'],
    [
      definite('JOIN_REFUSED', 'the name n1 is taken'),
      'kvd: n1 cannot start: JOIN_REFUSED: the name n1 is taken',
    ],
  ];
  for (const [error, line] of cases) {
    const { exitCode, output } = kvd(['--name', 'n1'], { serve: () => Promise.reject(error) });
    t.equal(await exitCode, 1);
    t.strictSame(output.notes, [line]);
    t.equal(output.text, '');
  }
});

test('a child stops when its parent is gone, and leaves Ctrl-C to the parent', async (t) => {
  const { exitCode, process, node } = kvd(['--name', 'n1', '--exit-with-parent'], {
    process: FakeProcess.child(),
  });
  await turns();
  t.equal(process.send('SIGINT'), true, 'without a listener it would die');
  await turns();
  t.equal(node.stops, 0);
  process.loseParent();
  t.equal(await exitCode, 0);
  t.equal(node.stops, 1);
});

test('a child that does not stop ends anyway, four seconds after its parent', async (t) => {
  const { process, node, clock } = kvd(['--name', 'n1', '--exit-with-parent'], {
    process: FakeProcess.child(),
  });
  await turns();
  node.stopping = new Promise(() => {});
  const startMs = clock.nowMs;
  process.loseParent();
  await turns();
  t.strictSame(process.exits, [1]);
  t.equal(clock.nowMs - startMs, 4000);
});

test('without --exit-with-parent, the parent does not matter', async (t) => {
  const { process, node } = kvd(['--name', 'n1'], { process: FakeProcess.child() });
  await turns();
  process.loseParent();
  await turns();
  t.equal(node.stops, 0);
});

test('the file comes from --config or QUORAL_CONFIG', async (t) => {
  const dir = t.testdir({ 'a.json': '{"name":"a"}', 'b.json': '{"name":"b"}', 'c.json': '{"nmae":"c"}' });
  const run = async (args: string[], env: Record<string, string> = {}) => {
    const started = kvd(args, { env });
    const reading = setTimeout(() => {}, 10_000);
    while (started.served.length === 0 && started.output.notes.length === 0) await turns(1);
    clearTimeout(reading);
    await turns();
    started.process.send('SIGTERM');
    await started.exitCode;
    return started;
  };
  t.equal(
    (await run(['--config', `${dir}/a.json`], { QUORAL_CONFIG: `${dir}/b.json` })).served[0]?.name,
    'a',
  );
  t.equal((await run([], { QUORAL_CONFIG: `${dir}/b.json` })).served[0]?.name, 'b');
  t.matchStrict((await run(['--config', `${dir}/c.json`])).output.notes, [
    /^kvd: unknown key "nmae" in .*c\.json; did you mean "name"\?/,
  ]);
});

test('usage errors: one line, exit code 1, nothing started', async (t) => {
  const cases: [string[], RegExp][] = [
    [[], /^kvd: missing node name/],
    [['--name', 'n1', '--replicas', '9'], /^kvd: --replicas is "9", but must be an integer from 1 to 7$/],
    [['dve'], /^kvd: unknown command 'dve'; use "kvd" to run a node or "kvd dev" to run a local cluster/],
    [['--cluster-secret=hunter2'], /^kvd: unknown option '--cluster-secret=\*\*\*'/],
    [['dev', '--pasword=hunter2'], /^kvd: unknown option '--pasword=\*\*\*'/],
    [['quoral://app:hunter2@a'], /^kvd: unknown command 'quoral:\/\/\*\*\*@a'/],
    [['--nmae', 'x'], /^kvd: unknown option '--nmae' \(Did you mean --name\?\)/],
    [
      ['dev', '--nodes', '0'],
      /^kvd: option '--nodes <n>' argument '0' is invalid\. Expected an integer from 1 to 50/,
    ],
    [['dev', '--fsync', 'often'], /^kvd: --fsync is "often", but must be always, everysec or never/],
    [['dev', '--max-memory', '1MiB'], /^kvd: --max-memory is "1MiB", but must be/],
    [['dev', '--listen', '127.0.0.1:7500'], /^kvd: --listen cannot be used with "kvd dev": .*--base-port/],
    [['dev', '--restored'], /^kvd: --restored cannot be used with "kvd dev": .*one node/],
    [['dev', '--config', 'n1.json'], /^kvd: --config cannot be used with "kvd dev": .*as flags/],
    [['dev', '--tls-optional'], /^kvd: --tls-optional has no effect without --secure/],
    [['dev', '--latency', '2s'], /^kvd: --latency is "2s", but must be/],
    [['dev', '--latency', '80', '--secure'], /^kvd: --latency cannot be used with --secure/],
    [['dev', '--base-port', '65535'], /^kvd: base port 65535 is too high for 5 nodes/],
    [['--name', 'n1', '--frobnicate', '3'], /--frobnicate/],
    [['--name', 'n1', '--weight', 'heavy'], /--weight is "heavy"/],
    [['--name', 'n1', '--write-quorum', '4'], /write quorum is 4, more than the 3 replicas/],
    [['--name', 'no spaces'], /--name is "no spaces"/],
    [['--name', 'n1', '--listen', '7400'], /--listen is "7400"/],
    [['--name', 'n1', '--join', 'nowhere'], /--join is "nowhere"/],
    [['--name', 'n1', '--config', '/nowhere/none.json'], /none\.json/],
  ];
  for (const [args, message] of cases) {
    const { exitCode, output, served } = kvd(args);
    t.equal(await exitCode, 1, args.join(' '));
    t.equal(output.notes.length, 1);
    t.matchStrict(output.notes[0], message);
    t.strictSame([output.text, served], ['', []]);
  }
});

test('help: every option with its default, and no internal ones', async (t) => {
  const { exitCode, output } = kvd(['--help']);
  t.equal(await exitCode, 0);
  for (const text of ['--read-quorum <n>', '(default: always)', '(default: 127.0.0.1:7400)', 'kvd dev']) {
    t.ok(output.text.replace(/\s+/g, ' ').includes(text), text);
  }
  t.notOk(output.text.includes('exit-with-parent'));
});

test('a node that cannot join prints a bootstrap hint, unless it is a child of kvd dev', async (t) => {
  const cases: [join: string, note: RegExp | undefined, ...more: string[]][] = [
    [
      '10.0.0.2:7400,127.0.0.1:7400',
      /^kvd: n1 is still waiting for 10\.0\.0\.2:7400; .* --bootstrap-expect /,
    ],
    [
      '10.0.0.2:7400,127.0.0.1:7400',
      /^kvd: n1 is still waiting: a new cluster needs all of 10\.0\.0\.2:7400, /,
      '--bootstrap-expect',
      '2',
    ],
    ['127.0.0.1:7400', /^kvd: n1 has only its own address in --join; /],
    ['10.0.0.2:7400', undefined, '--exit-with-parent'],
  ];
  for (const [join, note, ...more] of cases) {
    let joined = (_: FakeNode) => {};
    const process = note === undefined ? FakeProcess.child() : new FakeProcess();
    const args = ['--name', 'n1', '--join', join, ...more];
    const { exitCode, output, node } = kvd(args, {
      process,
      serve: () =>
        new Promise((resolve) => {
          joined = resolve;
        }),
    });
    await turns(100);
    if (note !== undefined) t.matchStrict(output.notes, [note]);
    t.equal(output.notes.length, note === undefined ? 0 : 1, 'once');
    joined(node);
    await turns();
    process.send('SIGTERM');
    t.equal(await exitCode, 0);
  }
});

test('--hold-feature-level takes no value', async (t) => {
  const { exitCode, process, served } = kvd(['--hold-feature-level', '--name', 'n1']);
  await turns();
  t.equal(served[0]?.holdFeatureLevel, true);
  process.send('SIGTERM');
  t.equal(await exitCode, 0);
});

test('options before dev are applied to it or rejected', async (t) => {
  const refused = kvd(['--name', 'n1', 'dev']);
  t.equal(await refused.exitCode, 1);
  t.matchStrict(refused.output.notes, [
    /^kvd: --name cannot be used with "kvd dev": the nodes are named n1, n2 and so on$/,
  ]);
  const wrong = kvd(['--fsync', 'often', 'dev']);
  t.equal(await wrong.exitCode, 1);
  t.matchStrict(wrong.output.notes, [/^kvd: --fsync is "often"/]);
  const taken = kvd(['--data', 'elsewhere', 'dev', '--nodes', '1']);
  t.equal(await taken.exitCode, 1);
  t.matchStrict(taken.output.notes, [/--data elsewhere-/]);
  const help = kvd(['dev', '--help']);
  t.equal(await help.exitCode, 0);
  t.notMatch(help.output.text, /--listen|--join/);
  t.matchStrict(help.output.text, /^Options for each node:.*^ {2}--max-memory /ms);
});
