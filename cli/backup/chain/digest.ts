/** Tells whether two states of a key are the same, without keeping either. */
import { hash } from 'node:crypto';
import { encodeValue, isCollection } from '../../../src/collections/collection.ts';
import type { BackupRecord } from '../../../src/wire/backup-records.ts';
import type { TreeRoot } from '../change-block.ts';

/** A collision would hide a change, and users choose the values, so the hash is a cryptographic one. */
export const DIGEST_BYTES = 16;

export const DELETED_DIGEST: Uint8Array = new Uint8Array(DIGEST_BYTES);

/** @param earlierParts for a later part of a collection, the digest up to the previous one. */
export function recordDigest(
  { expiryMs, value, part }: BackupRecord,
  earlierParts = DELETED_DIGEST,
): Uint8Array {
  const form = part !== undefined ? 'part' : isCollection(value) ? 'collection' : 'string';
  return digestOf(`${form} ${expiryMs} `, earlierParts, encodeValue(value));
}

export function rootDigest({ expiryMs, root }: TreeRoot): Uint8Array {
  return digestOf(`root ${expiryMs} `, root);
}

function digestOf(label: string, ...parts: Uint8Array[]): Uint8Array {
  return hash('sha256', Buffer.concat([Buffer.from(label), ...parts]), 'buffer').subarray(0, DIGEST_BYTES);
}
