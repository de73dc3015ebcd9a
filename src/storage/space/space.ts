/**
 * Whether this node has room for more data (`src/docs/storage.md`). The monitors of the disk and of memory report here.
 * The node advertises the result in its heartbeats, so that coordinators refuse a write before any replica stores it.
 */
import { formatDuration } from '../../base/duration.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import {
  type EvictionNotice,
  type EvictionOutlook,
  encodeNotice,
  NO_EVICTION,
  PACE,
} from './eviction-notice.ts';

export type Resource = 'disk' | 'memory';

/**
 * - `enough`: the node stores everything.
 * - `full`: it holds as many keys as its memory limit allows, and refuses clients' new ones. It still stores copies from other replicas.
 * - `short`: it refuses growth, but still stores what reads and deletes depend on.
 * - `exhausted`: it stores no growth at all, except for tombstones and its own metadata.
 */
export type SpaceLevel = 'enough' | 'full' | 'short' | 'exhausted';

/** How long coordinators may take to learn of a shortage. */
const NOTICE_MS = 500;
/** Cache writes wait this long for eviction to end a shortage. After that, they are refused at once. */
const STOP_MS = 5000;

const ENLARGE: Readonly<Record<Resource, string>> = {
  disk: 'enlarge the disk',
  memory: 'raise the memory limit',
};

function enlarge(resource: Resource, outlook: EvictionOutlook | undefined): string {
  return outlook === 'files'
    ? 'raise the open file limit (ulimit -n) if it is below 70000'
    : ENLARGE[resource];
}

/** During an outage, deletes may only add tombstones, and a new node gets no data. */
export function spaceAdvice(resource: Resource, outlook?: EvictionOutlook): string {
  if (outlook === 'working')
    return `eviction has not made room yet: write more slowly, or ${ENLARGE[resource]}`;
  const cause = outlook === 'exhausted' ? 'nothing is left to evict: ' : '';
  return `${cause}${enlarge(resource, outlook)} or, if all members are up, delete keys or add a node`;
}

/**
 * The message of a NO_SPACE error.
 * @param absent a replica that is down, if the caller knows of one.
 */
export function noSpaceMessage(
  node: string,
  resource: Resource,
  absent?: string,
  outlook?: EvictionOutlook,
): string {
  const what = outlook === 'files' ? 'data files' : resource === 'disk' ? 'disk space' : 'memory';
  const problem = `node ${node} is out of ${what}`;
  if (absent === undefined) return `${problem}; ${spaceAdvice(resource, outlook)}`;
  return `${problem} while ${absent} is down; restart ${absent} or ${enlarge(resource, outlook)}; kvcli status shows any tombstones and hints that wait for it`;
}

export class Space {
  /** The resource that is short or exhausted. If both are, it is the disk, which refuses more. */
  shortage: Resource | undefined;
  eviction = NO_EVICTION;
  /** The number of data files limits the disk's room, rather than its free space. */
  isLimitedByFiles = false;
  /** Called when {@link shortage} or {@link eviction} has changed. */
  onChange: () => void = () => {};
  readonly #levels: Record<Resource, SpaceLevel> = { disk: 'enough', memory: 'enough' };
  #shortSinceMs = 0;
  #reported = NO_EVICTION;
  readonly #node: string;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #log: Log;
  readonly #refusingSinceMs = { disk: 0, memory: 0 };

  constructor(node: string, clock: Pick<Clock, 'monotonicMs'>, log: Log) {
    this.#node = node;
    this.#clock = clock;
    this.#log = log;
  }

  levelOf(resource: Resource): SpaceLevel {
    return this.#levels[resource];
  }

  /** Whether recoveries, resyncs, moves and repairs must wait for room too. */
  get refusesCopies(): boolean {
    return this.shortage === 'disk' || (this.shortage === 'memory' && this.#levels.memory !== 'full');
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
    return noSpaceMessage(this.#node, this.shortage!, undefined, this.eviction.outlook);
  }

  /** The caller provides the hysteresis: each change is logged and sent to all peers. */
  report(resource: Resource, level: SpaceLevel): void {
    const levels = this.#levels;
    const hadRoom = levels[resource] === 'enough';
    levels[resource] = level;
    if (hadRoom === (level === 'enough')) return;
    const message = noSpaceMessage(this.#node, resource, undefined, this.#outlookFor(resource));
    const nowMs = this.#clock.monotonicMs();
    if (hadRoom) this.#log.warn(`refusing new data: ${message}`, { event: 'shortage', resource });
    else {
      const lasted = formatDuration(nowMs - this.#refusingSinceMs[resource]);
      this.#log.info(`there is room for new data again: the ${resource} was full for ${lasted}`, {
        event: 'shortage',
        resource,
      });
    }
    this.#refusingSinceMs[resource] = nowMs;
    const before = this.shortage;
    this.shortage = levels.disk !== 'enough' ? 'disk' : levels.memory !== 'enough' ? 'memory' : undefined;
    if (this.shortage === before) return;
    this.#shortSinceMs = nowMs;
    this.eviction = this.#notice();
    this.onChange();
  }

  reportEviction(notice: EvictionNotice): void {
    const before = this.eviction;
    this.#reported = notice;
    this.eviction = this.#notice();
    if (encodeNotice(this.eviction) !== encodeNotice(before)) this.onChange();
  }

  #outlookFor(resource: Resource | undefined): EvictionOutlook {
    const { outlook } = this.#reported;
    return resource === 'disk' && this.isLimitedByFiles && outlook !== 'working' ? 'files' : outlook;
  }

  #notice(): EvictionNotice {
    const outlook = this.#outlookFor(this.shortage);
    if (this.shortage === undefined || outlook !== 'working') return { ...this.#reported, outlook };
    const isRecent = this.#clock.monotonicMs() - this.#shortSinceMs < STOP_MS;
    return { outlook, pace: isRecent ? PACE.stopped : PACE.free };
  }
}
