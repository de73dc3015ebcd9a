import { execFileSync } from 'node:child_process';
import t from 'tap';
import { HAS_KNOWN_FLAGS } from '../../src/os/compiled-code.ts';
import { restartWithSettings } from '../../src/os/memory-settings.ts';

const MIB = 1024 * 1024;
const FLAGS = HAS_KNOWN_FLAGS ? ['--no-memory-pool-share-memory-on-teardown'] : [];
const MALLOC = { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' };

/** Prints by how much a process with a limit has grown after its worker thread has filled a heap and been stopped. */
const FILLING = `
  import { restartWithSettings } from '${new URL('../../src/os/memory-settings.js', import.meta.url)}';
  import { processMemory } from '${new URL('../../src/os/process-memory.js', import.meta.url)}';
  import { WorkerThread } from '${new URL('../../src/os/worker-thread.js', import.meta.url)}';
  restartWithSettings(${128 * MIB}, []);
  const memory = processMemory();
  const file = new URL('${new URL('../support/fixtures/worker-main.js', import.meta.url)}');
  const worker = new WorkerThread({ file, memory, memoryLimit: () => ${128 * MIB} });
  const beforeBytes = memory.read().usedBytes;
  await worker.run('fill the heap', () => {}).catch(() => {});
  await worker.run('next', () => console.log(memory.read().usedBytes - beforeBytes));`;

t.test('a node with a limit starts itself again, once, unless that would lose an input', async (t) => {
  const fifo = `${t.testdir()}/fifo`;
  execFileSync('mkfifo', [fifo]);
  const cases = [
    ['a small limit', 128, {}, [], MALLOC],
    ['a larger one', 512, {}, [], {}],
    ['another system', 128, { platform: 'darwin' }, [], {}],
    ["the operator's own malloc settings", 128, { env: { MALLOC_ARENA_MAX: '2' } }, [], {}],
    ['no limit', 0, {}, []],
    ['the second start', 128, { env: MALLOC, execArgv: FLAGS }, []],
    ['a channel to a parent', 128, { connected: true }, []],
    ['a configuration from a pipe', 128, { argv: ['node', 'kvd', '--config=/dev/fd/63'] }, []],
    ['one from a named pipe', 128, { argv: ['node', 'kvd', `--config=${fifo}`] }, []],
    ['a password from a descriptor', 128, {}, [1, '/dev/fd/3']],
  ] as const;
  for (const [name, limitMib, changes, optionValues, variables] of cases) {
    const calls: unknown[] = [];
    const self = {
      platform: 'linux',
      env: { HOME: '/' },
      execPath: '/bin/node',
      execArgv: ['--trace-gc'],
      argv: ['node', 'kvd', '--name', 'a'],
      execve: (...args: unknown[]) => calls.push(...args),
      ...changes,
    };
    restartWithSettings(limitMib * MIB, optionValues, self as never);
    const args = ['/bin/node', '--trace-gc', ...FLAGS, 'kvd', '--name', 'a'];
    const isRestarted = variables === MALLOC || (variables !== undefined && HAS_KNOWN_FLAGS);
    t.strictSame(calls, isRestarted ? ['/bin/node', args, { ...self.env, ...variables }] : [], name);
  }
});

t.test('the memory of a stopped worker thread is back before the next task runs', async (t) => {
  const program = `${t.testdir({ 'filling.mjs': FILLING })}/filling.mjs`;
  const grownBytes = Number.parseInt(execFileSync(process.execPath, [program], { encoding: 'utf8' }), 10);
  t.ok(grownBytes < 48 * MIB, `${grownBytes} bytes`);
});
