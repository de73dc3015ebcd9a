/** The state of a Redis server that can change during a run: its free memory, its evictions and its link to a primary. */
import { formatBytes, plural } from '../../../src/base/quantity.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { UsageError } from '../../usage-error.ts';
import { type Role, stringIn } from './pipeline.ts';

/** For the connection, and the latency histogram of 24 KiB that Redis allocates at the first use of each command. */
const RESERVED_BYTES = 512 * 1024;
/** The rest covers the allocator's rounding, errors in our estimates, and other clients. */
const HEADROOM_SHARE = 1 / 4;
/** The allocator rounds a size up by at most a quarter. */
const SINGLE_REPLY_SHARE = 4 / 5;
/** Every connection has a reply buffer of this size, so a smaller window would save nothing. */
export const WINDOW_BYTES_MIN = 16 * 1024;
/** Of the replies that were lost with a connection. */
const LOST_SHARE = 1 / 4;
const WINDOW_BYTES_WITHOUT_INFO = 256 * 1024;
/** By default, a primary pings every 10 seconds, and a replica drops the link only after 60 without data. */
const PRIMARY_SILENCE_SECONDS_MAX = 15;

export class ServerCondition {
  /** The fewest bytes of replies that the server owed when it closed a connection. */
  lostReplyBytes = Number.POSITIVE_INFINITY;
  /** A value exceeded the window, and the server did not permit reading it in pieces. */
  hasDeniedPieces = false;
  /** The keys evicted since the first update, whichever client caused it. Undefined if the server does not tell. */
  evicted: number | undefined;
  isReplica = false;
  /** Infinite if it has no limit, or does not tell. */
  headroomBytes = Number.POSITIVE_INFINITY;
  readonly #role: Role;
  #memoryWindowBytes = WINDOW_BYTES_WITHOUT_INFO;
  #outputWindowBytes = Number.POSITIVE_INFINITY;
  #evictedTotal: number | undefined;
  /** The server evicts keys at its limit, but has never had to. */
  #isBeforeFirstEviction = false;
  #primarySilenceSeconds = 0;

  constructor(role: Role) {
    this.#role = role;
  }

  /** How many bytes of requests and replies the server may hold for us, under its `maxmemory` and `client-output-buffer-limit`. */
  get windowBytes(): number {
    return Math.max(WINDOW_BYTES_MIN, Math.floor(Math.min(this.#memoryWindowBytes, this.#outputWindowBytes)));
  }

  /** The server has closed a connection while it owed these bytes. Returns false if the window cannot shrink any more. */
  shrinkWindow(owedBytes: number): boolean {
    if (this.#outputWindowBytes <= WINDOW_BYTES_MIN) return false;
    this.lostReplyBytes = Math.min(this.lostReplyBytes, owedBytes);
    this.#outputWindowBytes = Math.min(this.#outputWindowBytes, owedBytes) * LOST_SHARE;
    return true;
  }

  /** Takes a reply to INFO, which may be an error. @throws UsageError if the server is a stale replica. */
  update(reply: Reply | undefined): void {
    const info = infoIn(reply);
    const limit = numberIn(info, 'maxmemory');
    if (limit !== undefined) {
      this.headroomBytes = headroomBytesOf(info, limit);
      this.#memoryWindowBytes = this.headroomBytes * HEADROOM_SHARE;
    }
    const total = numberIn(info, 'evicted_keys');
    if (total !== undefined) this.#countEvictions(total);
    this.isReplica = /^role:slave/m.test(info);
    if (this.isReplica && this.#role === 'target') throw replicaError();
    // A replica ignores its limit by default. INFO does not show that setting, so the window still applies.
    const canEvict = /^maxmemory_policy:(volatile|allkeys)/m.test(info) && !this.isReplica;
    this.#isBeforeFirstEviction = canEvict && total === 0;
    this.#primarySilenceSeconds = numberIn(info, 'master_last_io_seconds_ago') ?? 0;
    if (/^master_link_status:down/m.test(info)) throw staleError();
  }

  /** Whether a reply could cost the server its first keys, even with no other in flight. */
  risksFirstEviction(replyBytes: number): boolean {
    return this.#isBeforeFirstEviction && replyBytes > this.headroomBytes * SINGLE_REPLY_SHARE;
  }

  /** For the end of a run. */
  warnings(): string[] {
    const warnings: string[] = [];
    if (this.hasDeniedPieces)
      warnings.push(
        `the ${this.#role} refused WATCH or MULTI, so large values could not be read in pieces; give its user the rules +watch +multi +exec`,
      );
    if (Number.isFinite(this.lostReplyBytes))
      warnings.push(
        `the ${this.#role} closed a connection, probably at its client-output-buffer-limit, so kvcli went on with ${formatBytes(this.windowBytes)} of replies at a time`,
      );
    if (this.evicted)
      warnings.push(
        `the ${this.#role} evicted ${plural(this.evicted, 'key')} during the run; unless it is a cache, raise its maxmemory`,
      );
    if (this.#primarySilenceSeconds > PRIMARY_SILENCE_SECONDS_MAX)
      warnings.push(
        `the source is a replica that has not heard from its primary for ${this.#primarySilenceSeconds} s, so its data may be stale`,
      );
    return warnings;
  }

  #countEvictions(total: number): void {
    const previous = this.#evictedTotal ?? total;
    // CONFIG RESETSTAT restarts the counter.
    this.evicted = (this.evicted ?? 0) + (total < previous ? total : total - previous);
    this.#evictedTotal = total;
  }
}

/** Takes a reply to ROLE, and returns false if the server refused it. @throws UsageError if it is a stale replica. */
export function checkRole(reply: Reply | undefined): boolean {
  if (reply?.type !== 'array') return false;
  const [role, , , link] = reply.items;
  if (stringIn(role) === 'slave' && stringIn(link) !== 'connected') throw staleError();
  return true;
}

export function replicaError(): UsageError {
  return new UsageError('the target is a replica', { advice: 'export to its primary' });
}

export function staleError(): UsageError {
  return new UsageError(
    'the source is a replica without a link to its primary, so its data is stale or incomplete',
    {
      advice: 'use the primary, or wait for the replica to sync; if the primary is lost, promote the replica',
    },
  );
}

/** The text of a reply to INFO; empty if the server refused it. */
export function infoIn(reply: Reply | undefined): string {
  return reply?.type === 'string' || reply?.type === 'verbatim' ? stringIn(reply) : '';
}

export function numberIn(info: string, field: string): number | undefined {
  const digits = new RegExp(`^${field}:(\\d+)`, 'm').exec(info)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** The policy does not matter: a server that may not evict refuses its applications' writes instead. */
function headroomBytesOf(info: string, limit: number): number {
  if (limit === 0) return Number.POSITIVE_INFINITY;
  const used = (numberIn(info, 'used_memory') ?? limit) - (numberIn(info, 'mem_not_counted_for_evict') ?? 0);
  return limit - used - RESERVED_BYTES;
}
