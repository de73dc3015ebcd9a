/**
 * `npm run kubernetes`: runs `procedures.ts` in a network namespace of its own, so that the API server and the nodes can neither
 * reach this machine's network nor be reached from it. It needs root and iproute2.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';

const namespace = `quoral-kubernetes-${process.pid}`;
const procedures = join(import.meta.dirname, 'procedures.js');

// Ctrl-C ends the test, and this process then deletes the namespace.
process.on('SIGINT', () => {});
execFileSync('ip', ['netns', 'add', namespace]);
try {
  execFileSync('ip', ['-n', namespace, 'link', 'set', 'lo', 'up']);
  const args = ['netns', 'exec', namespace, process.execPath, procedures];
  process.exitCode = spawnSync('ip', args, { stdio: 'inherit' }).status ?? 1;
} finally {
  execFileSync('ip', ['netns', 'delete', namespace]);
}
