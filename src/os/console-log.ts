/** Writes structured logs as JSON lines, to standard error or elsewhere. This is the only file that imports pino. */
import { type Logger, pino } from 'pino';
import { escapeControls } from '../base/terminal-text.ts';
import type { Log, LogFields, LogLevel } from '../ports/log.ts';
import { ErrorOutput } from './error-output.ts';
import { RepeatedLines } from './repeated-lines.ts';

/** A {@link jsonLog} on standard error. */
export function consoleLog(name: string, level: LogLevel): Log {
  const output = new ErrorOutput(process.stderr, (count) => {
    const msg = 'log lines were dropped: standard error is not being read, or the disk is full';
    const time = new Date().toISOString();
    return `${JSON.stringify({ level: 'warn', time, node: name, count, msg })}\n`;
  });
  return jsonLog(name, level, output);
}

/** A log whose lines carry the node's name. Levels below `level` cost nothing. */
export function jsonLog(name: string, level: LogLevel, output: { write(line: string): void }): Log {
  const formatters = { level: (label: string) => ({ level: label }) };
  const timestamp = pino.stdTimeFunctions.isoTime;
  // A log file ends up on a terminal too, through tail or a pager.
  const escaped = { write: (line: string) => output.write(escapeControls(line)) };
  return new PinoLog(pino({ level, base: { node: name }, formatters, timestamp }, escaped));
}

class PinoLog implements Log {
  readonly #logger: Logger;
  readonly #warnings = new RepeatedLines();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get level(): LogLevel {
    return this.#logger.level as LogLevel;
  }

  set level(level: LogLevel) {
    this.#logger.level = level;
  }

  debug(message: string, fields: LogFields = {}): void {
    this.#logger.debug(fields, message);
  }

  info(message: string, fields: LogFields = {}): void {
    this.#logger.info(fields, message);
  }

  warn(message: string, fields: LogFields = {}): void {
    const leftOut = this.#warnings.next(message, performance.now());
    if (leftOut === undefined) return;
    this.#logger.warn(leftOut === 0 ? fields : { ...fields, leftOut }, message);
  }

  audit(message: string, fields: LogFields = {}): void {
    this.#logger.warn(fields, message);
  }

  error(message: string, fields: LogFields = {}): void {
    this.#logger.error(fields, message);
  }
}
