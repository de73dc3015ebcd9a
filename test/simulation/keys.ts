/** The keys of a run, by what is done to them. */
import { SAME_HASH } from '../support/colliding-keys.js';
import { HASH_KEYS } from './fields/cells.js';
import type { SimulationOptions } from './options.js';
import { doomedKeys } from './outages/keys.js';
import { JOB_KEYS } from './queues/layout.js';
import { groupsOf } from './transactions/groups.js';

const QUEUE_KEYS = 24;

export interface Keys {
  /** Used by all clients. */
  readonly hot: readonly string[];
  /** Used now and then. */
  readonly cold: readonly string[];
  /** Written with expiries only. */
  readonly brief: readonly string[];
  /** Written once. */
  readonly still: readonly string[];
  /** Written with large values. */
  readonly large: readonly string[];
  /** Appended to, among other things. */
  readonly growing: readonly string[];
  /** Created and deleted in key order. */
  readonly queue: readonly string[];
  /** Deleted while a member is away. */
  readonly doomed: readonly string[];
  /** All of the above: the keys of the ordinary clients. */
  readonly all: readonly string[];
  /** The keys of the transaction clients. */
  readonly transactional: readonly string[];
  /** The keys of producers and consumers. */
  readonly jobs: readonly string[];
  /** The hashes whose fields get TTLs. */
  readonly hashes: readonly string[];
  /** The last three kinds: the keys that may hold intents and pages. */
  readonly lockable: readonly string[];
  /** Every key that a disk may hold. */
  readonly stored: readonly string[];
}

export function keysOf(options: SimulationOptions): Keys {
  const names = (kind: string, count: number) => {
    const numbered = Array.from({ length: count }, (_, i) => `${kind}${i}`);
    const colliding = options.colliding ? SAME_HASH.filter((key) => key.startsWith(kind)) : [];
    return [...new Set([...numbered, ...colliding])];
  };
  const hot = names('hot', options.hotKeys);
  const cold = names('cold', options.coldKeys);
  const brief = names('brief', options.expiringKeys);
  const still = names('still', options.stillKeys);
  const large = names('large', options.largeKeys);
  const growing = names('growing', options.growingKeys);
  const queue = names('queue', options.ordered ? QUEUE_KEYS : 0).sort();
  const doomed = options.outages ? doomedKeys() : [];
  const all = [...hot, ...cold, ...brief, ...still, ...large, ...growing, ...queue, ...doomed];
  const transactional = groupsOf(options).flatMap(({ keys }) => keys);
  const jobs = options.queues ? JOB_KEYS : [];
  const hashes = options.fields ? HASH_KEYS : [];
  const lockable = [...transactional, ...jobs, ...hashes];
  return {
    hot,
    cold,
    brief,
    still,
    large,
    growing,
    queue,
    doomed,
    all,
    transactional,
    jobs,
    hashes,
    lockable,
    stored: [...all, ...lockable],
  };
}
