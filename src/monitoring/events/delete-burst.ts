/**
 * The event for many deleted keys. Each node records its own part, because a client may spread its deletes over all nodes. The report adds up
 * the parts, and shows the keys' prefix only to a reader who may read every key under it.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { DATABASE_PREFIX_BYTES, databaseOf, storedKey, userKey } from '../../base/databases.ts';
import { commonPrefix, DELETED_PREFIX_BYTES_MAX } from '../../base/deleted-keys.ts';
import { formatDuration } from '../../base/duration.ts';
import { plural } from '../../base/quantity.ts';
import { showJson } from '../../base/terminal-text.ts';
import * as s from '../../wire/schema.ts';

/** A report leaves out smaller bursts. */
export const BURST_KEYS_MIN = 100;
/** A pause of this length ends a burst. */
export const BURST_PAUSE_MS = 5000;

export const DELETE_BURST = s.map({
  user: s.string,
  /** The host that deleted most. */
  host: s.string,
  /** Only the host, if the deletes came over several connections. */
  address: s.string,
  clientName: s.string,
  hasOtherHosts: s.boolean,
  count: s.count,
  /** The common prefix of the stored keys, in Latin-1. */
  prefix: s.where(s.string, ({ length }) => length <= DELETED_PREFIX_BYTES_MAX),
  /** What {@link familyOf} returns for each key; empty for keys of several families. */
  family: s.string,
  forMs: s.count,
  /** The deletes went on until they counted as usual. */
  hasContinued: s.boolean,
});
export type DeleteBurst = s.Infer<typeof DELETE_BURST>;

/** Up to three leading parts of a name that have no digit, with their delimiters. */
const FAMILY = /(?:[^\d:/]*[:/]){0,3}/y;
const NO_KEY = new Uint8Array(0);
const DATABASE_MARK = String.fromCharCode(...storedKey(1, NO_KEY).subarray(0, -1));

/** The start of a stored key that names its kind, such as `shop:order:` of `shop:order:17:items`. */
export function familyOf(name: string): string {
  FAMILY.lastIndex = name.startsWith(DATABASE_MARK) ? Math.min(name.length, DATABASE_PREFIX_BYTES) : 0;
  FAMILY.test(name);
  return name.slice(0, FAMILY.lastIndex);
}

/** @param offsetMs how long after `first` the other began. */
export function joinBursts(first: DeleteBurst, other: DeleteBurst, offsetMs: number): DeleteBurst {
  const [larger, smaller] = first.count >= other.count ? [first, other] : [other, first];
  const isSameHost = larger.host === smaller.host;
  return {
    ...larger,
    address: larger.address === smaller.address ? larger.address : larger.host,
    hasOtherHosts: first.hasOtherHosts || other.hasOtherHosts || !isSameHost,
    count: first.count + other.count,
    prefix: commonPrefix(first.prefix, other.prefix),
    forMs: Math.max(first.forMs, offsetMs + other.forMs),
    hasContinued: first.hasContinued || other.hasContinued,
  };
}

/** @param maySee whether the reader may read every stored key with this prefix. */
export function describeBurst(
  burst: DeleteBurst,
  nodes: readonly string[],
  maySee: (prefix: Uint8Array) => boolean,
): string {
  const { user, address, clientName, count, forMs } = burst;
  const name = clientName === '' ? '' : ` (${shown(latin1Bytes(clientName))})`;
  const others = burst.hasOtherHosts ? ' and other hosts' : '';
  const duration = forMs < 1000 ? '' : ` in ${formatDuration(forMs)}`;
  const rest = burst.hasContinued ? '; the deletes then continued, and were no longer counted' : '';
  const keys = `${plural(count, 'key')}${prefixText(burst.prefix, maySee)}`;
  return `user ${user} at ${address}${name}${others} deleted ${keys}${duration}, through ${nodes.join(', ')}${rest}`;
}

function prefixText(prefix: string, maySee: (prefix: Uint8Array) => boolean): string {
  // The keys of several databases share only this mark.
  if (DATABASE_MARK.startsWith(prefix)) return '';
  const stored = latin1Bytes(prefix);
  const database = databaseOf(stored);
  const start = maySee(stored) ? shown(userKey(stored)) : '""';
  return `${start === '""' ? '' : ` with the prefix ${start}`}${database === 0 ? '' : ` in database ${database}`}`;
}

/** A prefix may end within a character, which is then left out. */
function shown(bytes: Uint8Array): string {
  return showJson(new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes, { stream: true }));
}
