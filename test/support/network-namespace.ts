/** Lets a test listen beyond loopback without opening a port to other machines. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Test } from 'tap';
import { skip } from './skip.ts';

const IS_INSIDE = 'IN_TEST_NETWORK_NAMESPACE';
const UNSHARE = ['--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];

/**
 * Runs the test file at `url` again, in a new network namespace that has only a loopback interface, and calls `define`
 * there. The file must define no other tests, and must have a process of its own.
 */
export function inNetworkNamespace(t: Test, url: string, define: () => void): void {
  if (process.env[IS_INSIDE] === '1') return define();
  const env = { ...process.env, [IS_INSIDE]: '1', PATH: `${process.env.PATH}:/usr/sbin` };
  const name = 'in a network namespace';
  if (spawnSync('unshare', [...UNSHARE, 'true'], { env }).status === 0)
    t.spawn('unshare', [...UNSHARE, process.execPath, fileURLToPath(url)], { env }, name);
  else t.test(name, async (t) => skip(t, 'needs ip, and the right to create a network namespace'));
}
