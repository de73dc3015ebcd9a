/** The types that kvd needs from `src/server/`. No code is imported, so tests can substitute a fake node. */

import type { ServerOptions } from '../../src/options/table.ts';
import type { RunningServer } from '../../src/server/serve.ts';

export type { RunningServer as RunningNode, ServerOptions as NodeOptions };

/** Resolves when the node has joined and is serving. */
export type Serve = (options: ServerOptions) => Promise<RunningServer>;
