/** Checks V8's own traces, because the flags that keep compiled code are no stable interface. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import { freeAddress } from '../../bench/servers/free-ports.ts';
import { canKeepCode } from '../../src/os/compiled-code.ts';
import { collectWhenIdle } from '../../src/os/idle-collector.ts';
import { until } from '../process/program.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const MIB = 1024 * 1024;
const KVD = join(import.meta.dirname, '../../cli/kvd.js');
const REDUCER_TRACE = 'Memory reducer:';
const REDUCER_FLAG = '--trace-memory-reducer';

/** Grows the old generation right after the reducer's release, as an ordinary allocation does in a few of 1,000 starts. */
const GROW_AT_RELEASE = `
  const v8 = require('node:v8');
  const { setFlagsFromString } = v8;
  // A preloaded file delays kvd's own hold.
  setFlagsFromString('--no-memory-reducer-for-small-heaps');
  v8.setFlagsFromString = (flag) => {
    setFlagsFromString(flag);
    if (flag === '--memory-reducer-for-small-heaps') Reflect.set({}, 'y'.repeat(${MIB}), 0);
  };`;

/** Resolves once the node serves. `output` returns what it has printed so far. */
async function startTraced(t: Test, data: string, maxMemory: string, flags = [REDUCER_FLAG]) {
  const address = await freeAddress();
  const args = [
    ...flags,
    KVD,
    ...['--name', 'n1', '--listen', address, '--data', data, '--max-memory', maxMemory],
  ];
  // With a channel, as under `kvd dev`, Node.js loads more modules before `kvd` can hold the reducer.
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe', 'ipc'] });
  const closed = once(child, 'close');
  t.teardown(async () => {
    child.kill();
    await closed;
  });
  const chunks: Buffer[] = [];
  for (const stream of [child.stdout!, child.stderr!])
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  const output = () => chunks.join('');
  await until('the node serves', () => output().includes('serves on'));
  return { address, output };
}

async function discardsCode(setUp: string): Promise<boolean> {
  const program = `
    import { retainCode } from '${new URL('../../src/os/compiled-code.js', import.meta.url)}';
    import { PROCESS_HEAP } from '${new URL('../../src/os/idle-collector.js', import.meta.url)}';
    ${setUp};
    const nested = [[class { id = 1; }]];
    const idOf = (request) => request.id;
    globalThis.handle = () => idOf(new nested[0][0]());
    %PrepareFunctionForOptimization(idOf);
    handle();
    %OptimizeFunctionOnNextCall(idOf);
    handle();
    const timer = setInterval(() => {}, 100);
    await PROCESS_HEAP.collect();
    clearInterval(timer);`;
  // By default, a hidden class would survive the first two collections.
  const flags = [
    '--retain-maps-for-n-gc=0',
    '--allow-natives-syntax',
    '--trace-deopt',
    '--input-type=module',
  ];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--eval', program]);
  return /idOf.*weak.objects/.test(stdout);
}

if (canKeepCode(0)) {
  const directory = t.testdir({ 'grow.cjs': GROW_AT_RELEASE });

  t.test('kvd stops the memory reducer, unless its memory limit is small', async (t) => {
    const large = await startTraced(t, `${directory}/large`, '1GiB');
    const growing = [REDUCER_FLAG, '--require', `${directory}/grow.cjs`];
    const grown = await startTraced(t, `${directory}/grown`, '1GiB', growing);
    const small = await startTraced(t, `${directory}/small`, '192MiB');
    // The large nodes started first, so their reducers would also run first.
    await until("the small node's reducer runs", () => small.output().includes(REDUCER_TRACE));
    t.notOk(large.output().includes(REDUCER_TRACE));
    t.notOk(grown.output().includes(REDUCER_TRACE), 'also if the heap grows at the release');
    t.notOk(/unrecognized flag|illegal value/.test(large.output()));
  });

  t.test('the compilers free their finished jobs while a new node is busy', async (t) => {
    const { address, output } = await startTraced(t, `${directory}/busy`, '128MiB', ['--trace-zone-stats']);
    const loadingLength = output().length;
    const redis = new Redis(`redis://${address}`);
    t.teardown(() => redis.disconnect());
    const errors = new Set<string>();
    for (let batch = 0; batch < 200; batch++) {
      const sets = Array.from({ length: 100 }, (_, i) => ['set', `${batch}:${i}`, 'v', 'EX', 3600]);
      for (const [error] of (await redis.pipeline(sets).exec())!) if (error) errors.add(error.message);
    }
    t.strictSame([...errors], []);
    // Each sample lists the zones of V8's compilers, and then their total.
    const samples = output()
      .slice(loadingLength)
      .matchAll(/\], "allocated": (\d+)/g);
    const peakBytes = Math.max(...Array.from(samples, ([, bytes]) => Number(bytes)));
    t.ok(peakBytes > 0 && peakBytes < 14 * MIB, `at most ${peakBytes} bytes`);
  });

  t.test('an idle collection keeps the code of a class without instances', async (t) => {
    t.strictSame(await Promise.all([discardsCode(''), discardsCode('retainCode()')]), [true, false]);
  });
}

t.test("small nodes and unknown Node.js versions keep V8's defaults", async (t) => {
  t.ok(canKeepCode(0, 26));
  t.ok(canKeepCode(1024 * MIB, 26));
  t.notOk(canKeepCode(511 * MIB, 26));
  t.notOk(canKeepCode(0, 99));
});

t.test('a grown heap is collected when the process is idle, and again while it is sparse', async (t) => {
  const clock = new VirtualClock();
  let [busyMs, bytes, unusedBytes, collections] = [0, 0, 0, 0];
  collectWhenIdle(clock, {
    busyMs: () => busyMs,
    bytes: () => bytes,
    unusedBytes: () => unusedBytes,
    collect: async () => collections++,
  });
  const steps: [name: string, busyMs: number, mib: number, collections: number, unusedMib?: number][] = [
    ['little growth', 0, 20, 0],
    ['busy', 2000, 100, 0],
    ['idle', 100, 100, 1],
    ['the growth was not garbage', 100, 100, 1],
    ['V8 has collected', 2000, 10, 1],
    ['growth from there', 100, 50, 2],
    ['sparse, but busy', 2000, 50, 2, 20],
    ['sparse', 100, 50, 3, 20],
    ['still sparse', 100, 50, 4, 20],
    ['collections do not help', 100, 50, 4, 20],
  ];
  for (const [name, ms, mib, expected, unusedMib = 0] of steps) {
    busyMs += ms;
    bytes = mib * MIB;
    unusedBytes = unusedMib * MIB;
    await clock.advanceAsync(10_000);
    t.equal(collections, expected, name);
  }
});
