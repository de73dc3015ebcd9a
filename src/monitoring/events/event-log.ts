/**
 * A log that also copies events to the node's history, whatever its level: lines with the field `event`, errors, and administrative
 * actions. So the log and the history cannot tell different stories.
 */
import type { Severity } from '../../base/cluster-event.ts';
import type { Log, LogFields, LogLevel } from '../../ports/log.ts';
import { describeAction } from './admin-actions.ts';
import type { EventHistory } from './event-history.ts';

/** How a log line names the node that writes it. */
export const THIS_NODE = 'this node';

export class EventLog implements Log {
  readonly #name: string;
  readonly #log: Log;
  readonly #history: Pick<EventHistory, 'add'>;

  constructor(name: string, log: Log, history: Pick<EventHistory, 'add'>) {
    this.#name = name;
    this.#log = log;
    this.#history = history;
  }

  get level(): LogLevel {
    return this.#log.level;
  }

  set level(level: LogLevel) {
    this.#log.level = level;
  }

  debug(message: string, fields?: LogFields): void {
    this.#log.debug(message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#log.info(message, fields);
    this.#record('info', message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#log.warn(message, fields);
    this.#record('warn', message, fields);
  }

  audit(message: string, fields?: LogFields): void {
    this.#log.audit(message, fields);
    const text = fields && describeAction(fields, this.#name);
    if (text === undefined) this.#record('warn', message, fields);
    else this.#history.add({ kind: 'admin', severity: 'info', text });
  }

  error(message: string, fields?: LogFields): void {
    this.#log.error(message, { ...fields, event: fields?.event ?? 'error' });
    // The fields of an error may name a key.
    this.#record('error', message, fields?.event === undefined ? { event: 'error' } : fields);
  }

  /** An event is about this node, unless its field `member` names another, or is null for the whole cluster. Its field `error` is its cause. */
  #record(severity: Severity, line: string, fields: LogFields | undefined): void {
    if (fields?.event === undefined) return;
    const { event: kind, member = this.#name, error } = fields;
    const named = line.replaceAll(THIS_NODE, this.#name);
    const sentence = member === this.#name && !line.startsWith(THIS_NODE) ? `${member}: ${named}` : named;
    const text = typeof error === 'string' ? `${sentence} (${error})` : sentence;
    this.#history.add({ kind, severity, ...(typeof member === 'string' && { member }), text });
  }
}
