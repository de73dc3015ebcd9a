/** What the Keys view shows, as kept in the URL. Keys and prefixes are in their escaped form. */
import { parseDatabase } from '../../../../src/base/databases.ts';
import { currentRoute, hrefOf, navigate, useRoute } from '../../route.ts';

export interface Place {
  readonly db: number;
  readonly prefix: string;
  /** The key after which a sorted list starts. Empty for none. */
  readonly after: string;
  readonly isReverse: boolean;
  /** Empty if no key is open. */
  readonly key: string;
  /** The form for a new key is open instead. */
  readonly isNew: boolean;
}

export function usePlace(): Place {
  const { params } = useRoute();
  return {
    db: currentDatabase(params),
    prefix: params.get('prefix') ?? '',
    after: params.get('after') ?? '',
    isReverse: params.has('reverse'),
    key: params.get('key') ?? '',
    isNew: params.has('new'),
  };
}

/** The database of all requests for keys. */
export function currentDatabase(params = currentRoute().params): number {
  return parseDatabase(params.get('db') ?? '') ?? 0;
}

/** The same place with this key open, or with none. */
export function withKey(place: Place, key: string): Place {
  return { ...place, key, isNew: false };
}

/** The same place, at the start of another list. */
export function withPrefix(place: Place, prefix: string): Place {
  return { ...place, prefix, after: '' };
}

export function hrefTo(place: Place): string {
  return hrefOf('keys', paramsOf(place));
}

export function goTo(place: Place): void {
  navigate('keys', paramsOf(place));
}

function paramsOf({ db, prefix, after, isReverse, key, isNew }: Place) {
  return {
    db: db === 0 ? '' : String(db),
    prefix,
    after,
    reverse: isReverse ? '1' : '',
    key,
    new: isNew ? '1' : '',
  };
}
