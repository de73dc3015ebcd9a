/**
 * The feed behind MONITOR. A gateway adds each request where it arrives from its client, so reruns and forwarding add nothing. At the
 * end of the turn, the lines go to this node's monitors, and to the peers that have announced one on their current connection.
 *
 * No request waits for the feed. Lines that exceed a bound are skipped, and the monitors are told how many.
 * They are also told of members that do not confirm the announcement.
 */

import { definite, type KvError } from '../../../base/errors.ts';
import { Announcements } from '../../../links/announcements.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { READ } from '../../../service/access/key-access.ts';
import { MONITOR, SELECT } from '../../../service/access/permission.ts';
import { handle } from '../../../wire/peer-rpc.ts';
import { type MonitoredCommand, monitorLine, noticeLine } from '../../../wire/resp/monitor-line.ts';
import { ACKNOWLEDGE_TIMEOUT_MS, informAll, type Link, type LinkPorts } from '../pubsub/link.ts';
import { MONITOR_INTEREST, MONITOR_LINES } from './rpcs.ts';

/** Per node. */
export const MONITORS_MAX = 16;
export const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/** Bounds the time that one turn spends on formatting. */
const TURN_BYTES_MAX = 512 * 1024;
/** Far below the limit of pub/sub, because quorum messages wait behind these lines. */
const LINK_BACKLOG_BYTES_MAX = 1024 * 1024;
const PROBE_INTERVAL_MS = 10_000;

/** One monitor. Its methods must not throw. */
export interface FeedReader {
  readonly access: CallerAccess;
  readonly unreadBytes: number;
  /** @param lines separated by line feeds. */
  onLines(lines: string): void;
  /** The feed has dropped this reader, which is too slow or has lost its access. */
  onEnd(error: KvError): void;
}

export interface CommandFeedOptions extends LinkPorts {
  readonly name: string;
  readonly links: () => Iterable<Link>;
}

export class CommandFeed {
  readonly handlers = [
    handle(MONITOR_INTEREST, ({ wanted }, link: Link) => {
      this.#setInterest(link, wanted && !link.isClosed);
      return {};
    }),
    handle(MONITOR_LINES, ({ lines }) => {
      this.#deliver(lines);
      return {};
    }),
  ];
  /** Whether any node has a monitor. Otherwise a request touches nothing but this field. */
  isActive = false;
  readonly #options: CommandFeedOptions;
  readonly #readers = new Set<FeedReader>();
  /** The peers with a monitor, and the number of skipped commands that each has yet to learn of. */
  readonly #peers = new Map<Link, number>();
  readonly #announcements = new Announcements({
    rpc: MONITOR_INTEREST,
    timeoutMs: ACKNOWLEDGE_TIMEOUT_MS,
    whole: (missed) => {
      const wanted = this.#readers.size > 0;
      return wanted || missed.length > 0 ? [{ wanted }] : [];
    },
  });
  #turn = newTurn();
  #probeAtMs = Number.POSITIVE_INFINITY;

  constructor(options: CommandFeedOptions) {
    this.#options = options;
  }

  /**
   * Resolves when all responding peers send their commands too. It never rejects.
   * @throws KvError if access is denied, or the node has too many monitors.
   */
  open(reader: FeedReader): Promise<unknown> {
    const problem = feedProblem(reader.access);
    if (problem !== undefined) throw problem;
    if (this.#readers.size >= MONITORS_MAX)
      throw definite(
        'BUSY',
        `this node already has ${MONITORS_MAX} monitors; close one, or use another node`,
      );
    reader.access.audit('monitor');
    this.#readers.add(reader);
    this.#updateActive();
    return this.#announce().then(() => {
      this.#probeAtMs = 0;
    });
  }

  close(reader: FeedReader): void {
    if (!this.#readers.delete(reader) || this.#readers.size > 0) return;
    this.#updateActive();
    void this.#announce();
  }

  /** @param describe called at once, unless the command is skipped. Its result must hold no credentials. */
  add(client: string, describe: () => MonitoredCommand): void {
    const turn = this.#turn;
    if (turn.bytes >= TURN_BYTES_MAX) {
      turn.skipped++;
      return;
    }
    const line = monitorLine(this.#options.clock.wallMs(), client, describe());
    turn.bytes += line.length;
    if (turn.lines.push(line) === 1) this.#options.flusher.beforeFlush(() => this.#flush());
  }

  /** Revocations and skipped commands must be reported on an idle cluster too. */
  onTick(): void {
    for (const link of this.#options.links()) void this.#announcements.inform(link);
    if (!this.isActive) return;
    this.#reviewReaders();
    this.#flush();
    if (this.#readers.size > 0) this.#probe();
  }

  onLinkUp(link: Link): void {
    void this.#announcements.inform(link);
  }

  onLinkDown(link: Link): void {
    this.#setInterest(link, false);
  }

  /** A closed link goes down only when its peer closes the connection too. */
  onClusterChange(): void {
    for (const link of this.#peers.keys()) if (link.isClosed) this.onLinkDown(link);
  }

  #setInterest(link: Link, isWanted: boolean): void {
    if (isWanted) this.#peers.set(link, this.#peers.get(link) ?? 0);
    else this.#peers.delete(link);
    this.#updateActive();
  }

  #updateActive(): void {
    this.isActive = this.#readers.size + this.#peers.size > 0;
  }

  #announce(): Promise<unknown> {
    const { links, clock } = this.#options;
    return informAll(this.#announcements, links(), { clock, changes: [{ wanted: this.#readers.size > 0 }] });
  }

  /** Tells the monitors which members send no commands, because they are down, silent or too old. */
  #probe(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#probeAtMs) return;
    this.#probeAtMs = nowMs + PROBE_INTERVAL_MS;
    for (const link of this.#options.links())
      link
        .call(MONITOR_INTEREST, { wanted: true }, ACKNOWLEDGE_TIMEOUT_MS)
        .catch(() => this.#deliver(noticeLine(this.#options.clock.wallMs(), link.name, ['(missing)'])));
  }

  #flush(): void {
    const { lines, skipped } = this.#turn;
    this.#turn = newTurn();
    const text = (skipped === 0 ? lines : [...lines, this.#skipNotice(skipped)]).join('\n');
    if (text !== '') this.#deliver(text);
    for (const [link, missed] of this.#peers) {
      if (!link.isUp || link.outbox.pendingBytes > LINK_BACKLOG_BYTES_MAX) {
        this.#peers.set(link, missed + lines.length + skipped);
        continue;
      }
      this.#peers.set(link, 0);
      if (missed > 0) send(link, this.#skipNotice(missed));
      if (text !== '') send(link, text);
    }
  }

  #skipNotice(count: number): string {
    return noticeLine(this.#options.clock.wallMs(), this.#options.name, ['(skipped)', String(count)]);
  }

  #deliver(lines: string): void {
    this.#reviewReaders();
    for (const reader of this.#readers) reader.onLines(lines);
  }

  #reviewReaders(): void {
    for (const reader of this.#readers) {
      const problem = reader.unreadBytes > UNREAD_BYTES_MAX ? tooSlow() : feedProblem(reader.access);
      if (problem === undefined) continue;
      this.#options.log.warn('disconnected a monitor', {
        from: reader.access.address,
        reason: problem.message,
      });
      this.close(reader);
      reader.onEnd(problem);
    }
  }
}

function newTurn(): { readonly lines: string[]; bytes: number; skipped: number } {
  return { lines: [], bytes: 0, skipped: 0 };
}

function send(link: Link, lines: string): void {
  link.call(MONITOR_LINES, { lines }, ACKNOWLEDGE_TIMEOUT_MS).catch(() => {});
}

function tooSlow(): KvError {
  return definite('BUSY', 'the monitor is not reading its lines fast enough; write them to a file');
}

const NEEDS = 'MONITOR shows all keys, databases and channels, so it needs the rules %R~* +select &*';

/** The error for a caller that may not see everything that the feed shows. The denial is recorded. */
function feedProblem(access: CallerAccess): KvError | undefined {
  const problem = access.commandProblem(MONITOR);
  if (problem !== undefined) return problem;
  const limit =
    access.allKeysProblem(READ) ?? access.commandProblem(SELECT) ?? access.topicProblem('pattern', '*');
  return limit && definite(limit.code, `${limit.message}; ${NEEDS}`);
}
