/**
 * Detects a file's format from its first bytes. Ambiguous input gets the reading that cannot store unintended data: an
 * object with a "key" field is a record, never a map of keys to values.
 */
import { MAGIC as BACKUP_MAGIC } from '../../backup/layout.ts';
import { RECORD_FIELDS } from '../record-fields.ts';
import { showsDialect } from './dialect.ts';
import { type HeaderTest, isHeaderRow } from './header.ts';

/**
 * - `lines`: one JSON record per line.
 * - `records`: concatenated multi-line JSON records.
 * - `array`: a JSON array of records.
 * - `object`: one JSON object that maps keys to values.
 * - `etcd`: responses of etcd to a range request.
 * - `table`: CSV or TSV.
 */
export type Shape = 'lines' | 'records' | 'array' | 'object' | 'etcd' | 'table';

/**
 * A recognized format that needs another tool. In `advice`, SERVER and FILE are placeholders for the node's options and
 * the path.
 */
export interface UnsupportedFormat {
  readonly description: string;
  readonly advice: string;
}

/** The maximum number of bytes examined. */
export const PEEK_BYTES_MAX = 64 * 1024;

const PIPE = 'redis-cli SERVER --pipe < FILE';
const IMPORT_SERVED = 'then run: kvcli SERVER import redis://127.0.0.1:6390';
/** Redis starts an AOF with a SELECT, or with a timestamp or its functions before that. */
const AOF_START =
  /^(#TS:\d+\r\n|\*2\r\n\$6\r\nSELECT\r\n|\*3\r\n\$8\r\nFUNCTION\r\n|file \S+ seq \d+ type [bih])/;
export const AOF: UnsupportedFormat = {
  description: 'part of a Redis append-only file (AOF)',
  advice: serveAof('the whole appendonlydir, or appendonly.aof,'),
};
const MAGIC: readonly [beginning: string, foreign: UnsupportedFormat][] = [
  [BACKUP_MAGIC.toString('latin1'), { description: 'a backup', advice: 'kvcli SERVER restore FILE' }],
  [
    'PK\x03\x04',
    { description: 'an Excel workbook or a ZIP archive', advice: 'save it as "CSV UTF-8", or unpack it' },
  ],
  ['\xd0\xcf\x11\xe0', { description: 'an Excel workbook', advice: 'save it as "CSV UTF-8"' }],
  ['BZh', { description: 'compressed with bzip2', advice: 'bunzip2 -c FILE | kvcli SERVER import -' }],
  ['\xfd7zXZ', { description: 'compressed with xz', advice: 'xz -dc FILE | kvcli SERVER import -' }],
  [
    '\x28\xb5\x2f\xfd',
    { description: 'compressed with zstd', advice: 'zstd -dc FILE | kvcli SERVER import -' },
  ],
];
/** A script may have sorted the fields of a response, or removed its header. */
const ETCD_START =
  /^\{\s*("(count|more)"\s*:\s*"?\w+"?\s*,\s*)*("header"\s*:\s*\{\s*"cluster_?id"|"kvs"\s*:\s*\[\s*\{[^{}]*"(create|mod)_?revision")/i;
/** The start of an object that may yet match {@link ETCD_START}. */
const ETCD_UNDECIDED = /^\{\s*("\w*|"(header|kvs|count|more)"[^}]*)?$/i;
/** Read as a map of keys to values, it would store the key `action`, and then fail. */
const ETCD_V2_START = /^\{\s*"action"\s*:\s*"\w+"\s*,\s*"node"\s*:\s*\{/;
const ETCD_V2: UnsupportedFormat = {
  description: "a response of etcd's v2 API",
  advice: `jq -c '.node | .. | objects | select(has("value")) | {key, value, expiresAt: .expiration}' FILE | kvcli SERVER import -`,
};
const RESP = /^\*\d+\r?\n\$\d+\r?\n/;
const COMMAND =
  /^(set|mset|setex|psetex|setnx|append|incr|del|select|expire|hset|hmset|lpush|rpush|sadd|zadd) +\S/i;
const ASSIGNMENT = /^(export\s+)?[A-Za-z_][\w.-]*\s*=/;
const COMMENT_OR_FENCE = /^(\/\/|\/\*|#|```)/;
const DELIMITER = /[,;\t|]/;
/** Control characters that do not occur in text. */
const BINARY = /[^\P{Cc}\s]/u;

/**
 * @param isWhole whether `head` is the entire input.
 * @returns `unknown` for an unrecognized format, or undefined if more bytes are needed.
 */
export function recognize(
  head: Uint8Array,
  isWhole: boolean,
  isHeader: HeaderTest = isHeaderRow,
): Shape | UnsupportedFormat | 'unknown' | undefined {
  const raw = Buffer.from(head).toString('latin1');
  for (const [magic, foreign] of MAGIC) if (raw.startsWith(magic)) return foreign;
  if (AOF_START.test(raw)) return AOF;
  const text = Buffer.from(head).toString().trimStart();
  const isLong = isWhole || head.length >= PEEK_BYTES_MAX;
  const isEtcd = isEtcdDump(text);
  if (isEtcd) return 'etcd';
  if (isEtcd === undefined && !isLong) return undefined;
  if (ETCD_V2_START.test(text)) return ETCD_V2;
  if (text.startsWith('{')) return recognizeObject(text, isLong);
  if (/^\[\s*([[{"\]\d]|$)/.test(text)) return 'array';
  if (!isLong && !text.includes('\n')) return undefined;
  if (RESP.test(text)) return { description: 'a stream of Redis commands (RESP)', advice: PIPE };
  const found = recognizeLines(
    text.split(/\r\n|\n|\r/).filter((line) => line.trim() !== ''),
    isHeader,
  );
  // A pipe may deliver a caption before the header arrives.
  return found === 'lines' || isLong || showsDialect(text) ? found : undefined;
}

/**
 * Undefined if more text is needed. The values of an object that maps keys to values are strings, so its keys may be
 * named `header` or `kvs`.
 */
export function isEtcdDump(text: string): boolean | undefined {
  if (ETCD_START.test(text)) return true;
  return ETCD_UNDECIDED.test(text) ? undefined : false;
}

/** An AOF holds commands, which only a Redis can replay. @param options more options of the server. */
export function serveAof(files: string, options = ''): string {
  const server = `redis-server --bind 127.0.0.1 --port 6390 --dir DIR --appendonly yes${options}`;
  return `copy ${files} into DIR, and serve it: ${server}; ${IMPORT_SERVED}`;
}

function recognizeLines(
  lines: readonly string[],
  isHeader: HeaderTest,
): Shape | UnsupportedFormat | 'unknown' {
  if (lines.some((line) => isHeader(line.split(DELIMITER)))) return 'table';
  if (isJsonAfterComment(lines))
    return {
      description: 'JSON after a comment or a Markdown code fence',
      advice: 'remove the lines that are not JSON',
    };
  // Invalid lines may precede the records. They are reported individually.
  if (lines.some((line) => line.startsWith('{"'))) return 'lines';
  const first = lines.find((line) => !line.startsWith('#')) ?? '';
  if (COMMAND.test(first)) return { description: 'a list of Redis commands', advice: PIPE };
  if (ASSIGNMENT.test(first)) {
    const way = `node -p 'JSON.stringify(util.parseEnv(fs.readFileSync(0, "utf8")))' < FILE | kvcli SERVER import -`;
    return { description: 'a list of variables (.env)', advice: way };
  }
  return DELIMITER.test(first) && !BINARY.test(first) ? 'table' : 'unknown';
}

/** JSON lines do not count, because their records can be read one by one. */
function isJsonAfterComment(lines: readonly string[]): boolean {
  const start = lines.findIndex((line) => !COMMENT_OR_FENCE.test(line));
  if (start < 1 || !/^(\{|\[\s*(\{|$))/.test(lines[start]!)) return false;
  return !lines.some((line) => namesOf(line)?.some(isRecordField));
}

function recognizeObject(text: string, isLong: boolean): Shape | undefined {
  const end = text.indexOf('\n');
  if (end === -1 && !isLong) return undefined;
  const names = namesOf(end === -1 ? text : text.slice(0, end));
  if (names?.some(isRecordField)) return 'lines';
  const next = end === -1 ? undefined : text.slice(end).trimStart()[0];
  if (next === undefined && !isLong) return undefined;
  if (next === '{') return 'lines';
  if (names !== undefined) return 'object';
  // The object spans several lines, or its line is longer than the bytes examined.
  const hasRecord = [...text.matchAll(/"(\w+)"\s*:/g)].some(([, name]) => isRecordField(name!));
  // A pipe may not have delivered the record fields yet.
  if (!hasRecord) return isLong ? 'object' : undefined;
  return next === undefined ? 'lines' : 'records';
}

/** The field names of a JSON object, or undefined if the line is not valid JSON. */
function namesOf(line: string): string[] | undefined {
  try {
    return Object.keys(JSON.parse(line) as object);
  } catch {
    return undefined;
  }
}

function isRecordField(name: string): boolean {
  const given = name.toLowerCase();
  return ['k', 'v', ...RECORD_FIELDS.map((field) => field.toLowerCase())].includes(given);
}
