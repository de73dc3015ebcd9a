/** Converts one element of `kvs` in a dump of etcd to an item. */
import { fromBase64, shortKey } from '../../text/byte-encoding.ts';
import { MalformedLine } from '../malformed-line.ts';
import { quoted } from '../record-fields.ts';
import { parseObject, type RecordLine, recordOf } from '../record-line.ts';
import type { Item, Lease } from './item.ts';
import { onOneLine } from './json-parts.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Any other field was added by a script, and may hold the value or an expiry. */
const FIELD = /^(key|value|lease|version|(create|mod)(_r|R)evision)$/;

/**
 * @param bytes undefined if the element was too long.
 * @throws Error if a script has decoded the dump. No key of it is safe, since text such as `true` is valid base64 too.
 */
export function etcdItem(number: number, bytes: Uint8Array | undefined): Item {
  if (bytes === undefined)
    return { number, record: new MalformedLine('the record is too long'), raw: () => undefined };
  // A response of its own, so that the rejects file is a dump too. It keeps the text, and with it the exact lease id.
  const raw = () => Buffer.concat([Buffer.from('{"kvs":['), onOneLine(bytes), Buffer.from(']}')]);
  let fields: Fields = {};
  try {
    fields = parseObject(bytes);
    const record = recordOfFields(fields);
    return { number, record, raw, key: record.key, lease: leaseOf(fields.lease, bytes) };
  } catch (error) {
    if (!(error instanceof MalformedLine)) throw error;
    const key = decoded(fields.key, `the key of record ${number}`);
    decoded(fields.value, `the value of ${key === undefined ? `record ${number}` : shortKey(key)}`);
    return { number, record: error, raw, key };
  }
}

function recordOfFields(fields: Fields): RecordLine {
  const unknown = Object.keys(fields).find((name) => !FIELD.test(name));
  if (unknown !== undefined) throw new MalformedLine(`${quoted(unknown)} is not a field of etcd; remove it`);
  return recordOf({ keyBase64: fields.key ?? '', valueBase64: fields.value ?? '' });
}

function decoded(content: unknown, what: string): Uint8Array | undefined {
  if (content === undefined || content === null) return undefined;
  const bytes = typeof content === 'string' ? fromBase64(content) : undefined;
  if (bytes !== undefined) return bytes;
  throw new Error(`${what} is not base64; import the output of etcdctl without decoding it`);
}

function leaseOf(lease: unknown, element: Uint8Array): Lease | undefined {
  if (lease === undefined || lease === null || lease === 0 || lease === '0') return undefined;
  const digits = typeof lease === 'number' ? exactDigits(lease, element) : String(lease);
  return { id: /^\d{1,20}$/.test(digits) ? BigInt(digits).toString(16).padStart(16, '0') : undefined };
}

/**
 * An id has 64 bits, and JSON.parse keeps 53, so the digits come from the text. Returns none if they are those of a
 * double, because then a program such as jq 1.6 has probably rounded them already.
 */
function exactDigits(parsed: number, element: Uint8Array): string {
  if (Number.isSafeInteger(parsed)) return String(parsed);
  const digits = /"lease"\s*:\s*(\d+)\s*[,}]/.exec(Buffer.from(element).toString('latin1'))?.[1] ?? '';
  const isDouble = digits === String(parsed) || digits === parsed.toFixed();
  return isDouble ? '' : digits;
}
