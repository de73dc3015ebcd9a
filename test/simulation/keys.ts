/** The keys of a run, by what is done to them. */
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { SAME_HASH } from '../support/colliding-keys.ts';
import { HASH_KEYS } from './fields/cells.ts';
import type { SimulationOptions } from './options.ts';
import { doomedKeys } from './outages/keys.ts';
import { JOB_KEYS } from './queues/layout.ts';
import { groupsOf } from './transactions/groups.ts';

const QUEUE_KEYS = 24;
/** Two neighbours in the part that moves first, and a slot of another part. */
const CROWDED_SLOTS: readonly number[] = [7, 8, 2500];
const hasher = await loadKeyHasher();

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
  /** Written once, and deleted for good. */
  readonly retired: readonly string[];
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
  /** Queues and hashes. Their workloads keep no history of their values, so scans, listings and watches may show anything of them. */
  readonly opaque: readonly string[];
  /** Every key of database 0 that a disk may hold. */
  readonly stored: readonly string[];
}

export function keysOf(options: SimulationOptions): Keys {
  const names = (kind: string, count: number) => {
    const numbered = options.isCrowded
      ? crowded(kind, count)
      : Array.from({ length: count }, (_, i) => `${kind}${i}`);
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
  const retired = names('retired', options.retiredKeys ?? 0);
  const all = [...hot, ...cold, ...brief, ...still, ...large, ...growing, ...queue, ...doomed, ...retired];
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
    retired,
    all,
    transactional,
    jobs,
    hashes,
    lockable,
    opaque: [...jobs, ...hashes],
    stored: [...all, ...lockable],
  };
}

/** By kind. The search is the same for every run. */
const crowdedNames = new Map<string, string[]>();

function crowded(kind: string, count: number): string[] {
  const found = crowdedNames.get(kind) ?? [];
  crowdedNames.set(kind, found);
  for (let n = Number(found.at(-1)?.slice(kind.length) ?? -1) + 1; found.length < count; n++) {
    hasher.hash(Buffer.from(kind + n));
    if (CROWDED_SLOTS.includes(slotOf(hasher.hi))) found.push(kind + n);
  }
  return found.slice(0, count);
}
