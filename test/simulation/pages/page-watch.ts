/** Audits the pages on every disk of a run, damages some of them, and finally waits for their repair and the sweep. */

import type { NodeOptions } from '../../../src/node/options.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Cluster } from '../../support/cluster.ts';
import { PageAudit } from '../../support/page-audit.ts';
import type { TakenBackup } from '../checkers/backups.ts';
import { pick, type Stage } from '../fault.ts';
import { hasDamagedReplica, mayLoseName } from '../forgetting-faults.ts';
import type { SimulationOptions } from '../options.ts';

const PAGE_BYTES = [16, 64, 128] as const;
/** The second append to a key makes it a paged string. */
export const PLAIN_STRING_BYTES_MAX = 12;
/** The page cache gets half. */
const CACHE_BYTES_MAX = 32 * 1024;
/** A collection that spells this many characters is a tree at each of these page sizes. */
const TREE_LENGTH = 48;
const HARM_EVERY_MS_MAX = 4000;
const STEP_MS = 2000;
/** Enough for the leases of abandoned transfers and backups to end, and for the sweep after them. */
const SWEEP_MS = 150_000;
/** Only the scrub finds damage that no request meets. Its first pass begins five minutes after a start. */
const SCRUB_MS = 480_000;

export function pageOptionsOf({ pages, seed, cacheBytes }: SimulationOptions): Partial<NodeOptions> {
  return pages
    ? {
        pageBytes: PAGE_BYTES[seed % PAGE_BYTES.length],
        plainStringBytesMax: PLAIN_STRING_BYTES_MAX,
        cacheBytes: Math.min(cacheBytes, CACHE_BYTES_MAX),
      }
    : {};
}

export class PageWatch {
  readonly #cluster: Cluster;
  readonly #keys: readonly string[];
  readonly #audits = new Map<string, PageAudit>();
  readonly #problems: string[] = [];
  readonly #harmed = { damage: 0, lose: 0 };
  #backedUp = 0;

  /** No node may have started yet. */
  constructor(cluster: Cluster, keys: readonly string[]) {
    this.#cluster = cluster;
    this.#keys = keys;
    const onProblem = (text: string) => this.#problems.push(`at ${Math.round(this.#now)} ms, ${text}`);
    for (const name of cluster.names) {
      const audit = new PageAudit(name, cluster.disk(name), onProblem);
      audit.recoverySources = () => (cluster.losses.has(name) ? [...this.#audits.values()] : []);
      this.#audits.set(name, audit);
    }
  }

  /** Evidence that the run has tested something. */
  get activity(): Record<string, number> {
    const audits = [...this.#audits.values()];
    return {
      'disks with trees of three levels': audits.filter(({ levelsMax }) => levelsMax >= 3).length,
      swept: audits.reduce((sum, { deletedPages }) => sum + deletedPages, 0),
      'trees in backups': this.#backedUp,
      damaged: this.#harmed.damage,
      lost: this.#harmed.lose,
    };
  }

  /** Those that the commits and openings have shown so far. */
  get problems(): readonly string[] {
    return this.#problems;
  }

  lacksPages(name: string, key: string): boolean {
    return !this.#audits.get(name)!.isComplete(key);
  }

  /** Harms one replica of a key at a time. */
  async harmUntil(stage: Stage, endMs: number): Promise<void> {
    const { random } = stage;
    while (this.#now + HARM_EVERY_MS_MAX < endMs) {
      await pause(this.#cluster.clock, random.next() * HARM_EVERY_MS_MAX);
      const key = pick(this.#keys, random);
      if (stage.owners(key).length === 1 || hasDamagedReplica(stage, key)) continue;
      const [name, how] = [pick(stage.replicas(key), random), pick(['damage', 'lose'] as const, random)];
      if (how === 'lose' && !mayLoseName(stage, name)) continue;
      if (!this.#audits.get(name)!.harm(key, random.u32(), how)) continue;
      this.#harmed[how]++;
      if (!stage.damagedSince.has(key)) stage.damagedSince.set(key, this.#now);
      stage.tell(`${how} a page of ${key} at ${name}`);
    }
  }

  /** Lets time pass until the disks hold exactly the pages of their roots. @returns all problems of the run. */
  async finish(backups: readonly TakenBackup[]): Promise<string[]> {
    this.#backedUp = backups
      .flatMap(({ entries }) => entries)
      .filter(([key, value]) => this.#keys.includes(key) && value.length >= TREE_LENGTH).length;
    await this.#awaitNone((audit) => [...audit.findIncomplete(), ...audit.findUnreadableRoots()], SCRUB_MS);
    await this.#awaitNone((audit) => audit.findLeaks(), SWEEP_MS);
    return this.#problems;
  }

  async #awaitNone(find: (audit: PageAudit) => string[], limitMs: number): Promise<void> {
    for (let waitedMs = 0; this.#problems.length === 0; waitedMs += STEP_MS) {
      const found = [...this.#audits.values()].flatMap(find);
      if (found.length === 0) return;
      if (waitedMs >= limitMs)
        this.#problems.push(...found.map((text) => `after ${limitMs} ms of rest, ${text}`));
      await this.#cluster.run(STEP_MS);
    }
  }

  get #now(): number {
    return this.#cluster.clock.monotonicMs();
  }
}
