/** Formats the JSON log lines of nodes as short, readable text. */

/** Fields that the line's prefix already shows, or that are noise in an interactive session. */
const OMITTED_FIELDS = new Set(['level', 'time', 'pid', 'hostname', 'node', 'msg', 'event']);

export interface LogLine {
  readonly text: string;
  /** Absent if the output is not a log entry, such as a stack trace. */
  readonly level?: string;
  readonly message?: string;
  /** The kind of event that the entry reports, if any. */
  readonly event?: unknown;
  /** The condition whose start or end it reports. */
  readonly condition?: unknown;
  /** The subject's incarnation. */
  readonly incarnation?: unknown;
  /** The other node that the entry is about. */
  readonly subject?: string;
}

export function readLogLine(line: string): LogLine {
  const fields = parse(line);
  if (fields === undefined) return { text: line };
  const rest = Object.entries(fields)
    .filter(([key]) => !OMITTED_FIELDS.has(key))
    .map(([key, value]) => ` ${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
  const level = String(fields.level);
  const message = String(fields.msg ?? '');
  const subject = fields.member ?? fields.peer;
  const text = `${level.toUpperCase()} ${message}${rest.join('')}`;
  const { event, condition, incarnation } = fields;
  return {
    text,
    level,
    message,
    ...(event !== undefined && { event, incarnation }),
    ...(condition !== undefined && { condition }),
    ...(typeof subject === 'string' && { subject }),
  };
}

function parse(line: string): Record<string, unknown> | undefined {
  if (!line.startsWith('{')) return undefined;
  try {
    const fields: unknown = JSON.parse(line);
    return typeof fields === 'object' && fields !== null && 'level' in fields
      ? (fields as Record<string, unknown>)
      : undefined;
  } catch {
    return undefined;
  }
}
