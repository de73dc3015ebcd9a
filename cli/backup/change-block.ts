/**
 * What an increment holds besides records (`FORMAT.md`):
 *
 *     (u8 kind · u16 key length · u32 data length · key · data) …
 */
import { encodeU64, latin1, latin1Bytes, u64At, viewOf } from '../../src/base/bytes.ts';
import type { ChangesPage } from '../../src/client/backup.ts';
import { type NamedPage, PAGE_NAME_BYTES } from '../../src/collections/tree/page-source.ts';

export type TreeRoot = ChangesPage['trees'][number];

export type Change =
  | { readonly kind: 'deleted'; readonly key: Uint8Array }
  | ({ readonly kind: 'root' } & TreeRoot)
  | ({ readonly kind: 'page'; readonly key: Uint8Array } & NamedPage);

const CODES = { deleted: 1, root: 2, page: 3 };
const HEAD_BYTES = 7;
const EXPIRY_BYTES = 8;

/** The packed size. */
export function changeBytes(change: Change): number {
  return dataOf(change).reduce((sum, { length }) => sum + length, HEAD_BYTES + change.key.length);
}

export function packChanges(changes: readonly Change[]): Uint8Array {
  return Buffer.concat(
    changes.flatMap((change) => {
      const [head, data] = [Buffer.allocUnsafe(HEAD_BYTES), Buffer.concat(dataOf(change))];
      head.writeUInt8(CODES[change.kind]);
      head.writeUInt16BE(change.key.length, 1);
      head.writeUInt32BE(data.length, 3);
      return [head, change.key, data];
    }),
  );
}

/** The results are views of `bytes`. @throws RangeError if a change is malformed. */
export function unpackChanges(bytes: Uint8Array): Change[] {
  const changes: Change[] = [];
  const view = viewOf(bytes);
  for (let at = 0; at < bytes.length;) {
    const dataAt = at + HEAD_BYTES + view.getUint16(at + 1);
    const end = dataAt + view.getUint32(at + 3);
    if (end > bytes.length) throw new RangeError('a change is incomplete');
    changes.push(changeOf(bytes[at]!, bytes.subarray(at + HEAD_BYTES, dataAt), bytes.subarray(dataAt, end)));
    at = end;
  }
  return changes;
}

function dataOf(change: Change): Uint8Array[] {
  if (change.kind === 'root') return [encodeU64(change.expiryMs), change.root];
  return change.kind === 'page' ? [latin1Bytes(change.name), change.bytes] : [];
}

function changeOf(code: number, key: Uint8Array, data: Uint8Array): Change {
  if (code === CODES.deleted && data.length === 0) return { kind: 'deleted', key };
  if (code === CODES.root && data.length > EXPIRY_BYTES)
    return { kind: 'root', key, expiryMs: u64At(data, 0), root: data.subarray(EXPIRY_BYTES) };
  if (code === CODES.page && data.length > PAGE_NAME_BYTES)
    return {
      kind: 'page',
      key,
      name: latin1(data, 0, PAGE_NAME_BYTES),
      bytes: data.subarray(PAGE_NAME_BYTES),
    };
  throw new RangeError('a change is malformed');
}
