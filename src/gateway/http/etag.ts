/** ETags. The ETag of a value is the version of its record, so it is the same on every node. */
import type { Version } from '../../version/version.ts';
import { parseVersionText, versionText } from '../../version/version-text.ts';

/** The content of If-Match or If-None-Match. ETags keep their quotes, and their `W/` prefix if they are weak. */
export type EtagList = '*' | readonly string[];

const ETAG = /(?:W\/)?"[^"]*"/g;

export function etagOf(version: Version): string {
  return `"${versionText(version)}"`;
}

/** The inverse of {@link etagOf}; undefined for a weak ETag, or one that Quoral cannot have issued. */
export function versionOfEtag(etag: string): Version | undefined {
  const version = parseVersionText(etag.slice(1, -1));
  return version !== undefined && etagOf(version) === etag ? version : undefined;
}

/** Undefined if the header is malformed. An ETag may contain commas. */
export function parseEtagList(header: string): EtagList | undefined {
  if (header === '*') return header;
  const etags = header.match(ETAG);
  return etags !== null && /^[\s,]*$/.test(header.replace(ETAG, '')) ? etags : undefined;
}

/** The comparison of If-Match, in which a weak ETag matches nothing. @param version undefined for an absent key. */
export function matchesStrongly(list: EtagList, version: Version | undefined): boolean {
  return version !== undefined && (list === '*' || list.includes(etagOf(version)));
}

/** The comparison of If-None-Match, which disregards `W/`. */
export function matchesWeakly(list: EtagList, version: Version | undefined): boolean {
  return matchesStrongly(list === '*' ? list : list.map((etag) => etag.replace(/^W\//, '')), version);
}
