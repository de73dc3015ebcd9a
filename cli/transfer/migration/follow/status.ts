/** Tells the operator, on standard error, what a following run is doing. With `--json`, each line is an object. */

import { formatDuration } from '../../../../src/base/duration.ts';
import { formatBytes, formatCount, plural } from '../../../../src/base/quantity.ts';
import type { Timer } from '../../../../src/ports/clock.ts';
import type { Session } from '../../../session.ts';
import { showJson } from '../../../text/byte-encoding.ts';

export interface Status {
  readonly phase: 'copying' | 'comparing' | 'following' | 'finishing' | 'reconnecting';
  /** Of a pass over all keys, if their number is known. */
  readonly percent: number | null;
  /** The keys that have been copied. */
  readonly keys: number;
  /** The age of the oldest change that may not have been copied, apart from the keys that wait. */
  readonly lagMs: number;
  /** Large keys that keep changing, and are left for the cut-over. */
  readonly waitingKeys: number;
  readonly waitingBytes: number;
  readonly problems: number;
  readonly largeValue: string | null;
}

export type Event = 'ready' | 'gap' | 'disconnected' | 'finishing' | 'still-changing' | 'problem';

const [TEXT_INTERVAL_MS, JSON_INTERVAL_MS] = [5000, 1000];

export class StatusLines {
  readonly #session: Session;
  readonly #label: string;
  #timer: Timer | undefined;

  /** @param label such as `import`. */
  constructor(session: Session, label: string) {
    this.#session = session;
    this.#label = label;
  }

  /** Prints a line every few seconds, until {@link stop}. A bar would overwrite what the operator types. */
  start(statusOf: () => Status): void {
    const { clock, settings, output } = this.#session;
    this.#timer = clock.setTimer(settings.json ? JSON_INTERVAL_MS : TEXT_INTERVAL_MS, () => {
      const status = statusOf();
      output.note(
        settings.json ? showJson({ event: 'status', ...status }) : `${this.#label}: ${textOf(status)}`,
      );
      this.start(statusOf);
    });
  }

  announce(event: Event, message: string, fields: Pick<Partial<Status>, 'problems'> = {}): void {
    const { settings, output } = this.#session;
    output.note(settings.json ? showJson({ event, ...fields, message }) : `kvcli: ${message}`);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#session.clock.clearTimer(this.#timer);
  }
}

function textOf({
  phase,
  percent,
  keys,
  lagMs,
  waitingKeys,
  waitingBytes,
  problems,
  largeValue,
}: Status): string {
  const parts = [
    percent === null ? phase : `${phase} ${percent} %`,
    plural(keys, 'key'),
    `lag ${formatDuration(lagMs)}`,
  ];
  if (waitingKeys > 0)
    parts.push(`${plural(waitingKeys, 'busy key')} (${formatBytes(waitingBytes)}) left for the pause`);
  if (problems > 0) parts.push(`${formatCount(problems)} with a problem`);
  return parts.join(', ') + (largeValue === null ? '' : `; a large value: ${largeValue}`);
}
