/**
 * Time does not go back: whatever starts after an operation has ended meets its version or a higher one if together they
 * involve more replicas than there are, as two majorities do; and a version says one thing only. Between majorities this
 * follows from linearizability where values tell versions apart; it is quicker, and names the two operations that
 * contradict each other.
 */
import { majority } from '../../../src/membership/config/cluster-config.ts';
import type { Version } from '../../../src/version/version.ts';
import { compareVersions, formatVersion } from '../../../src/version/version.ts';

/** An operation on one key, and the version that it read or wrote. */
export interface Sighting {
  readonly kind: 'read' | 'write';
  readonly version: Version;
  readonly value: string;
  readonly calledAt: number;
  readonly returnedAt: number;
  readonly by: string;
  /** How many replicas had to answer: R or W. */
  readonly quorum: number;
}

export interface Circumstances {
  /** N. */
  readonly replicas: number;
  /** When a replica may have lost something, which it gets back only if a majority has it. In the order of time. */
  readonly forgotAt: readonly number[];
}

/** @returns a sentence for each operation that met something older than what was known before its call. */
export function findSetbacks(
  sightings: readonly Sighting[],
  { replicas, forgotAt }: Circumstances,
): string[] {
  const ended = sightings.toSorted((a, b) => a.returnedAt - b.returnedAt);
  const known = new Known(replicas);
  const problems: string[] = [];
  let next = 0;
  for (const sighting of sightings.toSorted((a, b) => a.calledAt - b.calledAt)) {
    for (
      let before = ended[next];
      before !== undefined && before.returnedAt < sighting.calledAt;
      before = ended[next]
    ) {
      known.add(before);
      next++;
    }
    known.forget(forgotAt.findLast((at) => at <= sighting.returnedAt) ?? -Infinity);
    const highest = known.highestFor(sighting);
    if (highest === undefined) continue;
    const order = compare(sighting, highest);
    // A write makes a version of its own.
    if (order > 0 || (order === 0 && sighting.kind === 'read')) continue;
    problems.push(`${tell(sighting)} after ${tell(highest)} had ended`);
  }
  return [...problems, ...findContradictions(sightings)];
}

/** What replicas are known to hold. */
class Known {
  readonly #replicas: number;
  readonly #majority: number;
  /** By the number of replicas that hold its version or a higher one: the highest. */
  readonly #settled: Sighting[] = [];
  /** Writes that fewer than a majority acknowledged. */
  #weak: Sighting[] = [];

  constructor(replicas: number) {
    this.#replicas = replicas;
    this.#majority = majority(replicas);
  }

  add(sighting: Sighting): void {
    const { kind, quorum } = sighting;
    if (quorum < this.#majority) {
      // What a weak read has seen may be nowhere else.
      if (kind === 'write') this.#weak.push(sighting);
      return;
    }
    const highest = this.#settled[quorum];
    if (highest === undefined || compare(sighting, highest) > 0) this.#settled[quorum] = sighting;
  }

  /** A majority's share of what is lost comes back; what fewer had may be gone. */
  forget(atMs: number): void {
    if (this.#weak.some(({ calledAt }) => calledAt <= atMs))
      this.#weak = this.#weak.filter(({ calledAt }) => calledAt > atMs);
  }

  /** The highest version that is in a replica of this operation, whichever those are. */
  highestFor({ kind, quorum }: Sighting): Sighting | undefined {
    // A write that a majority has accepted may be overtaken at the others.
    const asked = kind === 'write' ? Math.min(quorum, this.#majority) : quorum;
    let highest: Sighting | undefined;
    const consider = (each: Sighting): void => {
      const isMet = each.quorum + asked > this.#replicas;
      if (isMet && (highest === undefined || compare(each, highest) > 0)) highest = each;
    };
    this.#settled.forEach(consider);
    this.#weak.forEach(consider);
    return highest;
  }
}

/** Versions that were seen with two values. */
function findContradictions(sightings: readonly Sighting[]): string[] {
  const first = new Map<string, Sighting>();
  const problems: string[] = [];
  for (const sighting of sightings) {
    const { time, node } = sighting.version;
    const known = first.get(`${time}.${node}`);
    if (known === undefined) first.set(`${time}.${node}`, sighting);
    else if (known.value !== sighting.value) problems.push(`${tell(sighting)}, and ${tell(known)}`);
  }
  return problems;
}

function compare({ version: a }: Sighting, { version: b }: Sighting): number {
  return compareVersions(a.time, a.node, b.time, b.node);
}

function tell({ kind, value, version, by, calledAt }: Sighting): string {
  const done = kind === 'read' ? 'read' : 'wrote';
  return `${by} ${done} ${value || 'absence'} (${formatVersion(version)}) at ${Math.round(calledAt)} ms`;
}
