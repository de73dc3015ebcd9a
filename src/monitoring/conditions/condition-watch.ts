/** Follows the conditions in this node's own status: knows how long each has held, and logs its start and its end as events. */
import { formatDuration } from '../../base/duration.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import { plural } from '../../base/quantity.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { ownFindings } from './conditions.ts';
import { type Finding, KINDS, lineOf } from './kinds.ts';

/** A condition becomes an event at the second check that finds it, so one that passes at once leaves none. */
const CHECK_MS = 5000;

interface Held {
  readonly finding: Finding;
  readonly sinceMs: number;
  isLogged: boolean;
}

export class ConditionWatch {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #status: () => NodeStatus;
  readonly #held = new Map<string, Held>();
  #nextCheckMs: number;
  #loggedRepairs = 0;

  constructor(clock: Clock, log: Log, status: () => NodeStatus) {
    this.#clock = clock;
    this.#log = log;
    this.#status = status;
    this.#nextCheckMs = clock.monotonicMs() + CHECK_MS;
  }

  /** For the status. */
  ages(): NodeStatus['conditionAges'] {
    const nowMs = this.#clock.monotonicMs();
    return Array.from(this.#held.values(), ({ finding: { name, member }, sinceMs }) => ({
      name,
      ...(typeof member === 'string' && { member }),
      forMs: Math.round(nowMs - sinceMs),
    }));
  }

  onTick(nowMs: number): void {
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + CHECK_MS;
    const status = this.#status();
    const found = new Map(
      ownFindings(status).map((finding) => [`${finding.name} ${finding.member}`, finding]),
    );
    for (const [key, held] of this.#held) {
      if (found.has(key)) continue;
      this.#held.delete(key);
      if (held.isLogged) this.#logEnd(held.finding, nowMs - held.sinceMs);
    }
    for (const [key, finding] of found) {
      const held = this.#held.get(key) ?? { finding, sinceMs: nowMs, isLogged: false };
      // A node in a crash loop may not live until its next check.
      const isDue = this.#held.has(key) || KINDS[finding.name].severity === 'critical';
      this.#held.set(key, held);
      if (held.isLogged || !isDue || KINDS[finding.name].event !== undefined) continue;
      held.isLogged = true;
      this.#logStart(finding);
    }
    this.#logRepairs(status.storage.corruption);
  }

  #logStart(finding: Finding): void {
    const level = ({ critical: 'error', warning: 'warn', notice: 'info' } as const)[
      KINDS[finding.name].severity
    ];
    this.#log[level](lineOf(finding), fieldsOf(finding));
  }

  #logEnd(finding: Finding, forMs: number): void {
    const of = finding.member === null ? '' : ` of ${finding.member ?? 'this node'}`;
    const line = `the condition ${finding.name}${of} has ended: it lasted ${formatDuration(forMs)}`;
    this.#log.info(line, fieldsOf(finding));
  }

  /** The condition outlasts the repairs, so that an operator still sees it. */
  #logRepairs({ repaired, pending }: NodeStatus['storage']['corruption']): void {
    if (pending > 0 || repaired === this.#loggedRepairs) return;
    const records = plural(repaired - this.#loggedRepairs, 'corrupt record');
    this.#loggedRepairs = repaired;
    this.#log.info(`this node has repaired ${records}`, { event: 'storage' });
  }
}

function fieldsOf({ name, member }: Finding) {
  return { event: 'condition', condition: name, ...(member !== undefined && { member }) } as const;
}
