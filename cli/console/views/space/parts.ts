/** A space report as named parts: the rows of the view's tables, and the tiles of its picture. */
import type { LargeKey, SpaceUsage } from '../../../../src/wire/requests/space.ts';
import { type Growing, type GrowthReport, rowId } from '../../../text/space-text.ts';
import { escapeKey } from '../keys/escapes.ts';
import { crumbsOf } from '../keys/folders.ts';

/** A key that is in no folder gets a tile of its own from this share of the total. */
const OWN_TILE_SHARE = 0.02;

export interface Part extends Growing<SpaceUsage> {
  readonly id: string;
  /** `loose` stands for the keys that are in no folder, and `rest` for the folders without a row. */
  readonly kind: 'folder' | 'key' | 'loose' | 'rest';
  readonly db: number;
  /** The whole key or prefix, escaped. */
  readonly name: string;
}

export function partsOf({ prefixes, rest }: GrowthReport): Part[] {
  const parts = prefixes.map(
    (row): Part => ({
      ...row,
      id: rowId(row),
      kind: row.isFolder ? 'folder' : 'loose',
      name: escapeKey(bytesOf(row.prefix, row.prefixBase64)),
    }),
  );
  return rest.keys === 0 ? parts : [...parts, { ...rest, id: 'rest', kind: 'rest', db: 0, name: '' }];
}

export function partOfKey({ db, key, keyBase64, bytes, expiresAt }: LargeKey): Part {
  const name = escapeKey(bytesOf(key, keyBase64));
  const keysWithoutTtl = expiresAt === undefined ? 1 : 0;
  const usage = {
    keys: 1,
    bytes,
    keysWithoutTtl,
    bytesWithoutTtl: keysWithoutTtl * bytes,
    isExact: true,
    marginBytes: 0,
  };
  return { ...usage, id: `${db} ${name}`, kind: 'key', db, name };
}

/** The largest first. They add up to the total. */
export function tilesOf(report: GrowthReport, prefix: Uint8Array): Part[] {
  const depth = crumbsOf(prefix).length;
  const largeKeys = report.largest
    .filter(({ bytes }) => bytes >= OWN_TILE_SHARE * report.total.bytes)
    .filter(({ key, keyBase64 }) => crumbsOf(bytesOf(key, keyBase64)).length === depth)
    .map(partOfKey);
  return partsOf(report)
    .flatMap((part) => {
      const keys = part.kind === 'loose' ? largeKeys.filter(({ db }) => db === part.db) : [];
      return [...keys, keys.reduce(without, part)];
    })
    .filter(({ bytes }) => bytes > 0)
    .sort((a, b) => b.bytes - a.bytes);
}

export function labelOf({ kind, db, name }: Part): string {
  const label = kind === 'rest' ? 'Other prefixes' : kind === 'loose' ? 'No further prefix' : name;
  return db === 0 ? label : `db ${db}: ${label}`;
}

function without(part: Part, key: Part): Part {
  return {
    ...part,
    keys: part.keys - 1,
    bytes: part.bytes - key.bytes,
    keysWithoutTtl: part.keysWithoutTtl - key.keysWithoutTtl,
    bytesWithoutTtl: part.bytesWithoutTtl - key.bytesWithoutTtl,
  };
}

function bytesOf(text: string | undefined, base64 = ''): Uint8Array {
  if (text !== undefined) return new TextEncoder().encode(text);
  return Uint8Array.from(atob(base64), (unit) => unit.charCodeAt(0));
}
