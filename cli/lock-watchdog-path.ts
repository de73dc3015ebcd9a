/** This file is in the folder of the bundles, so that the path holds both in them and in the compiler's output. */
import { fileURLToPath } from 'node:url';

export const LOCK_WATCHDOG = fileURLToPath(new URL('./lock-watchdog.js', import.meta.url));
