/** Project directories, resolved from the compiled build scripts in `dist/cli/build/`. */
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../../..');
export const DIST = join(ROOT, 'dist');
/** The client library as one module, for its own package. */
export const CLIENT_MODULE = join(DIST, 'client-module.js');
