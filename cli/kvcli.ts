#!/usr/bin/env node
/** The kvcli entry point. Checks the Node.js version before loading anything else. */
import { requireNode } from './node-version.ts';

requireNode('kvcli', 2);
await import('./kvcli-process.ts');
