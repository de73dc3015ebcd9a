/** Where the build puts the console's files. This module, and each bundle that contains it, is in `dist/cli/`. */
import { join } from 'node:path';

export const CONSOLE_FOLDER = join(import.meta.dirname, 'console-files');
