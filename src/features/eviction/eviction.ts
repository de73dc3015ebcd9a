/** The entry point of eviction and flushes, which both delete keys that no client has named (`src/docs/eviction.md`). */

import { assert } from '../../base/errors.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import type { ServiceSession } from '../../service/session.ts';
import type { Feature } from '../feature.ts';
import { Evictor, type EvictorOptions } from './cache/eviction.ts';
import type { FlushedKeysOptions } from './flush/flushed-keys.ts';
import type { FlushRequest } from './flush/flushes.ts';
import { Flushes } from './flush/flushes.ts';
import type { FlushParts } from './flush/quorum-rounds.ts';

export interface EvictionParts extends EvictorOptions, Omit<FlushParts, 'memory'> {
  readonly memory: FlushParts['memory'];
  readonly reads: FlushedKeysOptions['reads'];
  /** Called when any node's fenced flush has ended. */
  readonly onFlushed: () => void;
}

export class Eviction implements Feature {
  readonly handlers: Feature['handlers'];
  readonly tasks: Feature['tasks'];
  readonly #evictor: Evictor;
  readonly #flushes: Flushes;

  constructor(parts: EvictionParts) {
    this.#flushes = new Flushes(parts, parts.reads, parts.onFlushed);
    this.#evictor = new Evictor(parts);
    const { deletes, recency } = this.#evictor;
    this.handlers = [...deletes.earlyExpiry.handlers, ...recency.handlers, ...this.#flushes.handlers];
    this.tasks = [this.#evictor];
  }

  status(): Pick<NodeStatus, 'eviction'> {
    return { eviction: this.#evictor.status() };
  }

  /** For FLUSHALL and FLUSHDB, which the Redis gateway has authorized. */
  flush(session: ServiceSession, request: Omit<FlushRequest, 'r' | 'w'>): Promise<void> {
    assert(!session.checksCommands, 'only the Redis gateway flushes');
    const run = () => this.#flushes.run({ ...request, r: session.r, w: session.w });
    return session.gate.beforeAllKeys()?.then(run) ?? run();
  }
}
