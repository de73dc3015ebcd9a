#!/usr/bin/env node
/** The kvd entry point. Checks the Node.js version before loading anything else. */
import { requireNode } from './node-version.ts';

// PID 1 in a container ignores signals that have no handler, so install one before the slow module load.
process.on('SIGTERM', () => {
  if (process.listenerCount('SIGTERM') === 1) process.exit(143);
});
requireNode('kvd', 1);
(await import('../src/os/compiled-code.ts')).holdReducer();
await import('./kvd-process.ts');
