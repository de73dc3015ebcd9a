/**
 * One node's events, kept in memory and saved to a file beside its store. The file does not depend on the storage engine, because the
 * engine's failures are among the events. A save that fails, as on a full disk, is repeated later.
 */
import { type EventKind, SEVERITIES } from '../../base/cluster-event.ts';
import { messageOf } from '../../base/errors.ts';
import { showJson } from '../../base/terminal-text.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { TextFile } from '../../ports/text-file.ts';
import * as s from '../../wire/schema.ts';
import { DELETE_BURST } from './delete-burst.ts';

export const EVENTS_FILE = 'events.jsonl';
export const HISTORY_MAX = 500;
const TEXT_LENGTH_MAX = 400;
/** These kinds recur in bursts. The others report changes of state, whose order matters. */
const COUNTED: ReadonlySet<string> = new Set<EventKind>(['error', 'repair']);
/** For this long, an event of such a kind that recurs within its burst is only counted. */
const REPEAT_MS = 600_000;
const SAVE_INTERVAL_MS = 1000;
/** The latest time that a Date can show. */
const TIME_MAX = 8.64e15;

export const RECORDED_EVENT = s.map({
  at: s.integer(0, TIME_MAX),
  kind: s.string,
  severity: s.oneOf(...SEVERITIES),
  member: s.optional(s.string),
  text: s.where(s.string, ({ length }) => length <= TEXT_LENGTH_MAX),
  /** How often it happened; absent for once. */
  count: s.optional(s.count),
  /** Of the kind `delete`. It names keys, which `text` does not. */
  burst: s.optional(DELETE_BURST),
});
export type RecordedEvent = s.Infer<typeof RECORDED_EVENT>;

export class EventHistory {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly #log: Log;
  #events: RecordedEvent[] = [];
  /** Set once the node holds the lock of its data directory. */
  #file: TextFile | undefined;
  #isSaved = true;
  #saving: Promise<void> | undefined;
  #nextSaveMs = 0;

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** The oldest first. */
  get events(): readonly RecordedEvent[] {
    return this.#events;
  }

  /** Loads the events of earlier runs. A damaged line costs only its own event. */
  async open(file: TextFile): Promise<void> {
    const text = await file.read().catch((error: unknown) => {
      this.#log.warn('cannot read the event history, so it starts anew', { error: messageOf(error) });
      return '';
    });
    const earlier = text.split('\n').flatMap((line) => parseLine(line) ?? []);
    this.#events = [...earlier, ...this.#events].slice(-HISTORY_MAX);
    this.#file = file;
  }

  add(event: Omit<RecordedEvent, 'at' | 'count'>): void {
    const added = withinLimits({ at: this.#clock.wallMs(), ...event });
    const { at, text } = added;
    const events = this.#events;
    const burstStart = events.findLastIndex(({ kind }) => !COUNTED.has(kind)) + 1;
    const first = events.findLastIndex(
      (each, i) => i >= burstStart && each.text === text && at - each.at < REPEAT_MS,
    );
    if (first >= 0) events[first] = { ...events[first]!, count: (events[first]!.count ?? 1) + 1 };
    else events.push(added);
    this.#onChanged();
  }

  /** Adds, replaces or withdraws an event that is still in progress. @returns the `before` of the next call. */
  revise(before: RecordedEvent | undefined, after: RecordedEvent | undefined): RecordedEvent | undefined {
    const revised = after && withinLimits(after);
    const index = before === undefined ? -1 : this.#events.lastIndexOf(before);
    this.#events.splice(index < 0 ? this.#events.length : index, 1, ...(revised ? [revised] : []));
    this.#onChanged();
    return revised;
  }

  #onChanged(): void {
    if (this.#events.length > HISTORY_MAX) this.#events.splice(oldestOfCommonestKind(this.#events), 1);
    this.#isSaved = false;
    this.onTick();
  }

  onTick(): void {
    if (this.#saving === undefined && this.#clock.monotonicMs() >= this.#nextSaveMs) this.#save();
  }

  /** Saves for the last time. */
  async close(): Promise<void> {
    this.#nextSaveMs = Infinity;
    await this.#saving;
    this.#save();
    this.#file = undefined;
    await this.#saving;
  }

  #save(): void {
    if (this.#file === undefined || this.#isSaved) return;
    this.#isSaved = true;
    this.#nextSaveMs = Math.max(this.#nextSaveMs, this.#clock.monotonicMs() + SAVE_INTERVAL_MS);
    this.#saving = this.#file
      .replace(this.#events.map((event) => `${showJson(event)}\n`).join(''))
      .catch((error: unknown) => {
        this.#isSaved = false;
        this.#log.debug('cannot save the event history yet', { error: messageOf(error) });
      })
      .finally(() => {
        this.#saving = undefined;
      });
  }
}

function withinLimits({ at, ...event }: RecordedEvent): RecordedEvent {
  const { text } = event;
  return {
    at: Math.min(Math.max(0, Math.round(at)), TIME_MAX),
    ...event,
    text: text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX - 1)}…` : text,
  };
}

function parseLine(line: string): RecordedEvent | undefined {
  try {
    return s.parse(RECORDED_EVENT, JSON.parse(line));
  } catch {
    return undefined;
  }
}

/** A flood of one kind, such as a flapping peer or an application that loads functions, must not push out a crash. */
function oldestOfCommonestKind(events: readonly RecordedEvent[]): number {
  const counts = new Map<string, number>();
  for (const { kind } of events) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  const most = Math.max(...counts.values());
  return events.findIndex(({ kind }) => counts.get(kind) === most);
}
