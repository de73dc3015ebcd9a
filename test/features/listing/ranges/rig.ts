/** Listings through the service of a virtual cluster. Keys are Latin-1 strings. */

import { latin1, latin1Bytes } from '../../../../src/base/bytes.ts';
import type { ListPage, ListPagesRequest } from '../../../../src/features/listing/list/request.ts';
import type { Cluster } from '../../../support/cluster.ts';
import { listingOf } from '../../../support/sessions.ts';
import { type Session, sessionOn } from '../../../transactions/rig.ts';

export type Query = Partial<
  Omit<ListPagesRequest, 'prefix' | 'from' | 'to'> & Record<'prefix' | 'from' | 'to', string>
>;

export function numberedKeys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => prefix + String(i).padStart(4, '0'));
}

export function listerOn(cluster: Cluster, session: Session = sessionOn(cluster, 'a')) {
  const collect = async (query: Query) => {
    const [prefix, from, to] = [query.prefix, query.from, query.to].map((text) =>
      text === undefined ? undefined : latin1Bytes(text),
    );
    const found: ListPage[] = [];
    for await (const page of listingOf(session).listPages({
      limit: 1000,
      returns: 'keys',
      ...query,
      prefix,
      from,
      to,
    }))
      found.push(page);
    return found;
  };
  const pages = (query: Query = {}) => cluster.until(collect(query));
  const entries = async (query?: Query) => (await pages(query)).flatMap((page) => page.entries);
  const keys = async (query?: Query) => (await entries(query)).map(({ key }) => latin1(key));
  /** A null value deletes the keys. */
  const write = async (names: readonly string[], value: string | null = 'value', expiryMs = 0) => {
    const bytes = value === null ? undefined : latin1Bytes(value);
    await cluster.until(Promise.all(names.map((key) => session.write(latin1Bytes(key), bytes, expiryMs))));
    await cluster.run(20);
  };
  return { session, pages, entries, keys, write };
}
