/**
 * Recognizes records from other stores whose other fields change the meaning of the key or value, so that ignoring
 * those fields would store the wrong data. Such a record is refused, not decoded: scripts often decode a dump but keep
 * its fields, and plain text such as `test` or `/app` is valid base64 too.
 */
import { fromBase64 } from '../text/byte-encoding.ts';
import { lettersOf, quoted } from './record-fields.ts';

/** A field or column that is not a record field. */
export type OtherField = readonly [name: string, content: unknown];

// `..` finds the records in an array, in JSON lines and in a whole response.
const ETCD_TO_DUMP = `jq -c '{kvs: [.. | select(.key?)]}'`;
const CONSUL_TO_RECORDS = `jq -c '.. | objects | {key: (.key // .Key), valueBase64: (.value // .Value // "")}'`;
const REDIS_DUMP_TO_RECORDS =
  `jq -c 'if .ttl >= 0 then .expiresAt = ((now + .ttl) * 1000 | floor) else . end | del(.ttl) ` +
  `| if .type == "zset" and (.value | type) == "array" then .value |= (map({(.[0]): .[1]}) | add) else . end'`;

const REDIS_TYPE = /^(list|set|zset|sorted[ _]?set|hash|stream|rejson-rl)$/;
const WHOLE_NUMBER = /^\d+$/;

interface Other {
  readonly name: string;
  /** The name as {@link lettersOf} gives it. */
  readonly letters: string;
  /** The content in lower case; empty for null, an array or an object. */
  readonly text: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** Why the record may not be stored as its record `fields` describe it; undefined if it may. @param given all fields of a JSON record. */
export function objectionToRecord(
  fields: Fields,
  otherFields: readonly OtherField[],
  given: Fields = {},
): string | undefined {
  const others = otherFields.map(([name, content]) => ({
    name,
    letters: lettersOf(name),
    text: typeof content === 'object' ? '' : String(content).trim().toLowerCase(),
  }));
  return redisObjection(others) ?? redisDumpObjection(given) ?? base64Objection(fields, others);
}

function redisObjection(others: readonly Other[]): string | undefined {
  const [type = '', db = ''] = ['type', 'db'].map(
    (name) => others.find(({ letters }) => letters === name)?.text,
  );
  // Many files have a "type" of their own, so an unknown type counts only beside a database number.
  const isDump = type !== '' && WHOLE_NUMBER.test(db);
  if (REDIS_TYPE.test(type) || (isDump && type !== 'string')) {
    return (
      `looks like a Redis ${JSON.stringify(type.slice(0, 20)).slice(1, -1)}, but not as "kvcli export" writes one; ` +
      'import from the running Redis with "kvcli import redis://HOST", or remove "type" to store the value as text'
    );
  }
  if (!isDump || Number(db) === 0) return undefined;
  return (
    `looks like a key of Redis database ${Number(db)}, which could overwrite the same key of another database; ` +
    'in JSON, give "type":"string" and a "db" from 1 to 15; or remove "db", and choose the database with --db'
  );
}

/** Its TTL counts from the time of the dump, which the file does not give. */
function redisDumpObjection({ db, type, ttl }: Fields): string | undefined {
  if (typeof db !== 'number' || typeof type !== 'string' || typeof ttl !== 'number') return undefined;
  return (
    'looks like a record of a Redis dump tool, whose "ttl" counts seconds from the time of the dump; import from the running Redis ' +
    `with "kvcli import redis://HOST", or start the TTLs now by converting the JSON with ${REDIS_DUMP_TO_RECORDS}`
  );
}

function base64Objection(fields: Fields, others: readonly Other[]): string | undefined {
  const revision = others.find(({ letters }) => letters === 'modrevision');
  if (revision !== undefined && (fields.key !== undefined || fields.value !== undefined)) {
    const cause = 'looks like a record of etcd, whose key and value are base64';
    return `${cause}; import the whole output of etcdctl, or convert the JSON with ${ETCD_TO_DUMP}, ${ifPlain(revision)}`;
  }
  if (fields.value === undefined) return undefined;
  const consul = others.find((other) => isFromConsul(other, fields.value));
  if (consul !== undefined) {
    const cause = 'looks like a record of Consul, whose value is base64';
    return `${cause}; convert the JSON with ${CONSUL_TO_RECORDS}, ${ifPlain(consul)}`;
  }
  const encoding = others.find(declaresEncoding);
  if (encoding === undefined) return undefined;
  return (
    `${quoted(encoding.name)} says that the record is encoded; ` +
    `give base64 as "valueBase64" or "keyBase64", or decode the record and remove ${quoted(encoding.name)}`
  );
}

function ifPlain({ name }: Other): string {
  return `or remove ${quoted(name)} if the record is plain text`;
}

/** `consul kv export` adds only `flags`. That is a common name, so the value must look like base64 as well. */
function isFromConsul({ letters, text }: Other, value: unknown): boolean {
  if (letters === 'lockindex') return true;
  if (letters !== 'flags' || !WHOLE_NUMBER.test(text)) return false;
  return typeof value === 'string' && fromBase64(value) !== undefined;
}

/** For example `"encoding":"base64"` or `"base64":true`. */
function declaresEncoding({ letters, text }: Other): boolean {
  if (/base64|b64|encoded/.test(letters) && /^(true|t|yes|1)$/.test(text)) return true;
  if (/encod|codec/.test(letters)) return /base(16|32|64|85)|b64|hex|gzip/.test(text);
  return /(format|type)$/.test(letters) && /^(base64|b64)/.test(text);
}
