import t from 'tap';
import { restartWithAllocator } from '../../src/os/allocator.js';

const MIB = 1024 * 1024;

t.test('only a small node starts itself again, and only once', async (t) => {
  const cases = [
    ['a small limit', 128, {}, true],
    ['a larger one', 512, {}, false],
    ['no limit', 0, {}, false],
    ['the second start', 128, { env: { MALLOC_ARENA_MAX: '1' } }, false],
    ['a channel to a parent', 128, { connected: true }, false],
    ['a configuration from a pipe', 128, { argv: ['node', 'kvd', '--config=/dev/fd/63'] }, false],
    ['another system', 128, { platform: 'darwin' }, false],
  ] as const;
  for (const [name, limitMib, changes, isRestarted] of cases) {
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
    restartWithAllocator(limitMib * MIB, self as never);
    const env = { HOME: '/', MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' };
    const call = ['/bin/node', ['/bin/node', '--trace-gc', 'kvd', '--name', 'a'], env];
    t.strictSame(calls, isRestarted ? call : [], name);
  }
});
