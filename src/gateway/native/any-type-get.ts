/**
 * A GET of a value of any type. Most records go to the client as they are, but that of a paged collection has only its root,
 * that of a timed hash may still have expired fields, and that of a stream the active times of its consumers. A client of 0.8.0 cannot
 * read an ordered hash.
 */
import { copyBytes, wholeOf } from '../../base/bytes.ts';
import { requireKvError } from '../../base/errors.ts';
import { prefixOf } from '../../collections/field-order.ts';
import { codeIn, STREAM_CODE, TIMED_HASH_CODE } from '../../collections/types.ts';
import type { Entry } from '../../ops/keys.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Responder } from '../../service/session.ts';
import {
  flagAsCollection,
  holdsCollection,
  holdsRoot,
  unsealedRecord,
  valueStart,
} from '../../version/record.ts';
import type { Version } from '../../version/version.ts';
import type { NativeCall } from './call.ts';

const NO_RECORD = new Uint8Array(0);

/** Like `store.get`, but the responder receives only values that the client can decode. */
export function getAnyType(
  { store, context }: NativeCall,
  { key, r, timeoutMs, token }: { key: KeyRef; r: number; timeoutMs: number; token: number },
  fieldOrder: boolean,
  responder: Responder,
): void {
  const copy = copyBytes(key.key());
  const readWhole = () =>
    respond(
      store.execute(
        copy,
        { op: 'get', anyType: true, fieldTtls: true, fieldOrder },
        { context, r, timeoutMs },
      ),
      responder,
      token,
    );
  const first: Responder = {
    terms: responder.terms,
    onRead(_token, bytes, start, length) {
      if (length > 0 && (holdsRoot(bytes, start) || needsExport(bytes, start, length, fieldOrder)))
        Promise.resolve().then(readWhole).catch(store.faults.onFault);
      else responder.onRead(token, bytes, start, length);
    },
    onWritten() {},
    onError: (...error) => responder.onError(...error),
    onElapsed: (...elapsed) => responder.onElapsed?.(...elapsed),
  };
  store.get(key, r, timeoutMs, first, token);
}

/** Passes the result of a `get` operation on as a record. */
export function respond(
  reading: Promise<{ readonly result: { readonly entry: Entry | null }; readonly version: Version }>,
  responder: Pick<Responder, 'onRead' | 'onError'>,
  token: number,
): Promise<void> {
  return reading.then(
    ({ result, version }) => {
      const record = result.entry === null ? NO_RECORD : flatRecord(result.entry, version);
      responder.onRead(token, record, 0, record.length);
    },
    (error: unknown) => {
      const { code, message, definite } = requireKvError(error);
      responder.onError(token, code, message, definite);
    },
  );
}

function needsExport(bytes: Uint8Array, start: number, length: number, knowsOrder: boolean): boolean {
  if (!holdsCollection(bytes, start)) return false;
  const value = bytes.subarray(valueStart(bytes, start), start + length);
  const code = codeIn(value);
  return code === TIMED_HASH_CODE || code === STREAM_CODE || (!knowsOrder && prefixOf(value) !== undefined);
}

/** Clients receive no CRC, so the record needs no valid one. */
function flatRecord({ value, expiry, isCollection }: Entry, version: Version): Uint8Array {
  const record = unsealedRecord({ ...version, tombstone: false, expiryMs: expiry, value });
  if (isCollection) flagAsCollection(wholeOf(record));
  return record;
}
