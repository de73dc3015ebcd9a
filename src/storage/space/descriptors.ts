/**
 * Divides the process's file descriptors between connections and data files, each of which takes one. Storage fails when none is left.
 *
 * New connections must leave the store room to grow. The store may use what the open connections leave, but never the last few that an
 * operator needs. `disk-watch.ts` treats the rest of its files as free space, so the node warns and refuses data as on a full disk.
 */
import type { StorageEngine } from '../../ports/storage-engine.ts';

/** The most that connections get, however small the store is. */
const CONNECTIONS_SHARE = 2 / 3;
/** Peers are admitted this far beyond the limit on connections (`gateway/connection-limit.ts`). */
export const MEMBERS_SHARE = 1 / 8;
/** For the runtime, outgoing links, and files that are open briefly. */
const OTHERS = { count: 32, share: 1 / 32, max: 1024 };
const CONNECTIONS_MIN = { count: 64, share: 1 / 8 };
/** A little more than the two reserves below which the node warns. */
const GROWTH = { files: 24, share: 1 / 7 };

export class Descriptors {
  /** The inbound connections that are open. */
  connections: () => number = () => 0;
  readonly #limit: number;
  readonly #engine: Pick<StorageEngine, 'use' | 'fileLimits'> | undefined;
  /** The engine has no figure while it is being reopened, but will need as many again. */
  #files = 0;

  /**
   * @param limit Infinity if it is unknown.
   * @param engine undefined if its files are in memory, and take no descriptors.
   */
  constructor(limit: number, engine: Pick<StorageEngine, 'use' | 'fileLimits'> | undefined) {
    this.#limit = limit;
    this.#engine = engine;
  }

  get files(): number {
    this.#files = this.#engine?.use?.files ?? this.#files;
    return this.#files;
  }

  /** How many data files the store can have; Infinity for a store in memory. */
  get filesMax(): number {
    const fileLimits = this.#engine?.fileLimits;
    if (fileLimits === undefined) return Infinity;
    const left = this.#shared - Math.max(this.connections(), this.#connectionsMin);
    return Math.max(0, Math.min(fileLimits.count, left));
  }

  /** Undefined if the limit is unknown. */
  get connectionsMax(): number | undefined {
    if (this.#limit === Infinity) return undefined;
    const left = (this.#shared - this.files * (1 + GROWTH.share) - GROWTH.files) / (1 + MEMBERS_SHARE);
    return Math.floor(Math.min(this.#limit * CONNECTIONS_SHARE, Math.max(this.#connectionsMin, left)));
  }

  get #shared(): number {
    return this.#limit - Math.min(OTHERS.max, OTHERS.count + Math.ceil(this.#limit * OTHERS.share));
  }

  get #connectionsMin(): number {
    return Math.min(CONNECTIONS_MIN.count, Math.ceil(this.#limit * CONNECTIONS_MIN.share));
  }
}
