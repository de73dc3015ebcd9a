/** This file is in the folder of the bundles, so that the path holds both in them and in the compiler's output. */
import { join } from 'node:path';

export const LOCK_WATCHDOG = join(import.meta.dirname, 'lock-watchdog.js');
