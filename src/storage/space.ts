/**
 * Whether this node has room for more data (`src/docs/storage.md`). The monitors of the disk and of memory report here.
 * The node advertises the result in its heartbeats, so that coordinators refuse a write before any replica stores it.
 */
import type { Clock } from '../ports/clock.js';
import type { Log } from '../ports/log.js';

export type Resource = 'disk' | 'memory';

/**
 * - `enough`: the node stores everything.
 * - `short`: it refuses growth, but still stores what reads and deletes depend on.
 * - `exhausted`: it stores no growth at all, except for tombstones and its own metadata.
 */
export type SpaceLevel = 'enough' | 'short' | 'exhausted';

/** How long coordinators may take to learn of a shortage. */
const NOTICE_MS = 500;

const ENLARGE: Readonly<Record<Resource, string>> = {
  disk: 'enlarge the disk',
  memory: 'raise the memory limit',
};

/** During an outage, deletes may only add tombstones, and a new node gets no data. */
export function spaceAdvice(resource: Resource): string {
  return `${ENLARGE[resource]} or, if all members are up, delete keys or add a node`;
}

/**
 * The message of a NO_SPACE error.
 * @param absent a replica that is down, if the caller knows of one.
 */
export function noSpaceMessage(node: string, resource: Resource, absent?: string): string {
  const what = resource === 'disk' ? 'disk space' : 'memory';
  const problem = `node ${node} is out of ${what}`;
  if (absent === undefined) return `${problem}; ${spaceAdvice(resource)}`;
  return `${problem} while ${absent} is down; restart ${absent} or ${ENLARGE[resource]}; kvcli status shows any tombstones and hints that wait for it`;
}

export class Space {
  /** The resource that is short or exhausted. If both are, it is the disk, which refuses more. */
  shortage: Resource | undefined;
  /** Called when {@link shortage} has changed. */
  onChange: () => void = () => {};
  readonly #levels: Record<Resource, SpaceLevel> = { disk: 'enough', memory: 'enough' };
  #shortSinceMs = 0;
  readonly #node: string;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #log: Log;

  constructor(node: string, clock: Pick<Clock, 'monotonicMs'>, log: Log) {
    this.#node = node;
    this.#clock = clock;
    this.#log = log;
  }

  levelOf(resource: Resource): SpaceLevel {
    return this.#levels[resource];
  }

  get isExhausted(): boolean {
    return this.#levels.disk === 'exhausted' || this.#levels.memory === 'exhausted';
  }

  /** Whether writes may still arrive from coordinators that have not heard of the shortage. */
  get isShortageNew(): boolean {
    return this.#clock.monotonicMs() - this.#shortSinceMs < NOTICE_MS;
  }

  /** Valid during a shortage. */
  get message(): string {
    return noSpaceMessage(this.#node, this.shortage!);
  }

  /** The caller provides the hysteresis: each change is logged and sent to all peers. */
  report(resource: Resource, level: SpaceLevel): void {
    const levels = this.#levels;
    const hadRoom = levels[resource] === 'enough';
    levels[resource] = level;
    if (hadRoom === (level === 'enough')) return;
    if (hadRoom) this.#log.warn(`refusing new data: ${noSpaceMessage(this.#node, resource)}`, { resource });
    else this.#log.info('there is room for new data again', { resource });
    const before = this.shortage;
    this.shortage = levels.disk !== 'enough' ? 'disk' : levels.memory !== 'enough' ? 'memory' : undefined;
    if (this.shortage === before) return;
    this.#shortSinceMs = this.#clock.monotonicMs();
    this.onChange();
  }
}
