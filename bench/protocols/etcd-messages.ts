/** The calls of etcd's v3 API that the benchmark uses, in Protocol Buffers. Field numbers are from etcd's `rpc.proto`. */
import { equalBytes, latin1Bytes } from '../../src/base/bytes.ts';
import { prefixRange } from '../../src/base/key-range.ts';

export const RANGE = '/etcdserverpb.KV/Range';
export const PUT = '/etcdserverpb.KV/Put';
export const TXN = '/etcdserverpb.KV/Txn';
export const STATUS = '/etcdserverpb.Maintenance/Status';

/** Keeps a put within the single HTTP/2 frame that `grpc-connection.ts` sends. */
export const ETCD_VALUE_BYTES_MAX = 16_000;

/** More than a key and the field prefixes of one put in a transaction. */
const PUT_OVERHEAD_BYTES = 32;

/** As {@link ETCD_VALUE_BYTES_MAX}, for each of a transaction's puts. */
export function transactionValueBytesMax(puts: number): number {
  return Math.floor(ETCD_VALUE_BYTES_MAX / puts) - PUT_OVERHEAD_BYTES;
}

const VARINT = 0;
const LENGTH_DELIMITED = 2;

const REQUEST = { key: 1, value: 2 } as const;
const RANGE_REQUEST = { end: 2, keysOnly: 8, countOnly: 9 } as const;
const RESPONSE = { header: 1, kvs: 2, count: 4, leader: 4 } as const;
const TXN_REQUEST = { compare: 1, success: 2 } as const;
const COMPARE = { target: 2, key: 3, modRevision: 6 } as const;
const TARGET_MOD_REVISION = 2;
const REQUEST_OP = { put: 2 } as const;
const TXN_RESPONSE = { succeeded: 2 } as const;
const HEADER = { memberId: 2, revision: 3 } as const;
const KEY_VALUE = { key: 1, modRevision: 3, value: 5 } as const;

export interface KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** A linearizable read of one key: `serializable` keeps its default, false. */
export function rangeRequest(key: Uint8Array): Uint8Array {
  return Buffer.concat([fieldPrefix(REQUEST.key, key.length), key]);
}

/** A linearizable read of the keys with an ASCII prefix. */
export function prefixRequest(prefix: string, flag?: 'keysOnly' | 'countOnly'): Uint8Array {
  const end = latin1Bytes(prefixRange(prefix).to);
  return Buffer.concat([
    rangeRequest(latin1Bytes(prefix)),
    fieldPrefix(RANGE_REQUEST.end, end.length),
    end,
    Uint8Array.from(flag === undefined ? [] : [(RANGE_REQUEST[flag] << 3) | VARINT, 1]),
  ]);
}

export function putRequest(key: Uint8Array, value: Uint8Array): Uint8Array {
  return Buffer.concat([
    fieldPrefix(REQUEST.key, key.length),
    key,
    fieldPrefix(REQUEST.value, value.length),
    value,
  ]);
}

/** A transaction of PutRequests. It has no comparisons, so etcd runs its `success` branch. */
export function txnRequest(puts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(
    puts.flatMap((put) => {
      const prefix = fieldPrefix(REQUEST_OP.put, put.length);
      return [fieldPrefix(TXN_REQUEST.success, prefix.length + put.length), prefix, put];
    }),
  );
}

/** A transaction that writes the key only if it is unchanged since the RangeResponse `read`. */
export function conditionalPutRequest(key: Uint8Array, value: Uint8Array, read: Uint8Array): Uint8Array {
  const pair = field(read, RESPONSE.kvs);
  // An absent key has revision 0.
  const revision = (pair && field(pair, KEY_VALUE.modRevision)) ?? [0];
  const compare = Buffer.concat([
    Uint8Array.of((COMPARE.target << 3) | VARINT, TARGET_MOD_REVISION),
    fieldPrefix(COMPARE.key, key.length),
    key,
    Uint8Array.of((COMPARE.modRevision << 3) | VARINT, ...revision),
  ]);
  return Buffer.concat([
    fieldPrefix(TXN_REQUEST.compare, compare.length),
    compare,
    txnRequest([putRequest(key, value)]),
  ]);
}

/** Whether a TxnResponse says that the `success` branch ran. */
export function hasSucceeded(response: Uint8Array): boolean {
  return field(response, TXN_RESPONSE.succeeded)?.[0] === 1;
}

/** The value in a RangeResponse; null if the key is absent. */
export function rangeValue(response: Uint8Array): Uint8Array | null {
  const pair = field(response, RESPONSE.kvs);
  // Protocol Buffers omit an empty value.
  return pair === undefined ? null : (field(pair, KEY_VALUE.value) ?? new Uint8Array(0));
}

export function rangeEntries(response: Uint8Array): KeyValue[] {
  const entries: KeyValue[] = [];
  for (let rest = response; ;) {
    const pair = field(rest, RESPONSE.kvs);
    if (pair === undefined) return entries;
    entries.push({ key: field(pair, KEY_VALUE.key)!, value: field(pair, KEY_VALUE.value) });
    rest = rest.subarray(pair.byteOffset + pair.length - rest.byteOffset);
  }
}

export function rangeCount(response: Uint8Array): number {
  return field(response, RESPONSE.count)?.reduceRight((count, byte) => count * 0x80 + (byte & 0x7f), 0) ?? 0;
}

/** Whether a PutResponse carries the revision that the write created. */
export function hasRevision(response: Uint8Array): boolean {
  return headerField(response, HEADER.revision) !== undefined;
}

/** The role of the member that sent a StatusResponse. */
export function roleOf(response: Uint8Array): 'leader' | 'follower' | 'leaderless' {
  const leader = field(response, RESPONSE.leader);
  const self = headerField(response, HEADER.memberId);
  if (leader === undefined || self === undefined) return 'leaderless';
  return equalBytes(leader, self) ? 'leader' : 'follower';
}

function fieldPrefix(number: number, length: number): Uint8Array {
  const bytes = [(number << 3) | LENGTH_DELIMITED];
  let rest = length;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
  return new Uint8Array(bytes);
}

function headerField(response: Uint8Array, number: number): Uint8Array | undefined {
  const header = field(response, RESPONSE.header);
  return header && field(header, number);
}

/**
 * The bytes of the first field with this number; undefined if it is absent or the message is malformed. A varint stays encoded,
 * because member ids exceed 2^53 and are only compared.
 */
function field(message: Uint8Array, number: number): Uint8Array | undefined {
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = message[at++] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  };
  while (at < message.length) {
    const tag = varint();
    let start = at;
    const length = varint();
    if ((tag & 7) === LENGTH_DELIMITED) {
      start = at;
      at += length;
    } else if ((tag & 7) !== VARINT) return undefined;
    if (at > message.length) return undefined;
    if (tag >>> 3 === number) return message.subarray(start, at);
  }
  return undefined;
}
