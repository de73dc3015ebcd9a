/** One caller's scans, listings and space reports. Every method checks the caller's access first. */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { DATABASE_COUNT, databaseOf, storedKey } from '../../base/databases.ts';
import { isHeldError } from '../../base/errors.ts';
import { guardAgainstLoads } from '../../membership/availability.ts';
import type { Payer } from '../../scheduling/request-terms.ts';
import { SCAN, SELECT } from '../../service/access/permission.ts';
import type { ServiceSession } from '../../service/session.ts';
import { SPACE_ROWS_DEFAULT, type SpaceReport, type SpaceRequest } from '../../wire/requests/space.ts';
import type { ListPage, ListPagesRequest, ListRequest } from './list/request.ts';
import { listPage, listPages, mayReadRange } from './list/session-listing.ts';
import type { ScanPage } from './ranges/by-slot/scan-page.ts';
import type { PageValues } from './scan/page-values.ts';
import { type Page, type ScanOptions, scanPages } from './scan/pages.ts';
import type { ScanBackend, ScanRequest } from './scan/scan-order.ts';
import { scanVisible, withUserKeys } from './scan/visible-scan.ts';
import type { ClusterSpace } from './space/cluster-space.ts';
import { rangesOf } from './space/query.ts';

const ALL_DATABASES = Array.from({ length: DATABASE_COUNT }, (_, database) => database);
const DELIMITERS_DEFAULT = latin1Bytes('/:');
const ONLY_DATABASE_0 = 'only database 0 is included: the others need the permission select';

export interface ListingBackend extends ScanBackend {
  readonly pages: PageValues;
  readonly space: Pick<ClusterSpace, 'report' | 'valueSizes'>;
}

export class ListingSession {
  readonly #backend: ListingBackend;
  readonly #session: ServiceSession;

  constructor(backend: ListingBackend, session: ServiceSession) {
    this.#backend = backend;
    this.#session = session;
  }

  get database(): number {
    return this.#session.database;
  }

  /** One page of the keys that the caller may read. With `inAnyDatabase` it has the stored keys of all databases. */
  async scan(request: ScanRequest, context = this.#session.context()): Promise<ScanPage> {
    const session = this.#session;
    session.require(SCAN);
    const database = request.inAnyDatabase === true ? 0 : context.database;
    const prefix = storedKey(database, request.prefix);
    session.requireDatabase(databaseOf(prefix));
    const scanPage = () => scanVisible({ ...request, prefix }, this.#backend, session.access);
    const read = request.values ? () => this.#backend.pages.scan(context.terms, scanPage) : scanPage;
    const page = await this.#readPage(context.terms, read);
    return database === 0 ? page : withUserKeys(page);
  }

  /** The pages of {@link scan}, one after another. */
  scanPages(options: ScanOptions, context = this.#session.context()): AsyncGenerator<Page, undefined> {
    return scanPages({ scan: (request) => this.scan(request, context) }, options);
  }

  /** One page of a range, in key order. The caller must be allowed to read all of the range. */
  async list(request: ListRequest, context = this.#session.context()): Promise<ListPage> {
    this.#session.require(SCAN);
    return await this.#readPage(context.terms, () =>
      listPage(this.#session, this.#backend, { request, context }),
    );
  }

  /** A node may learn of a load only from the replies to this read. */
  async #readPage<Read>(terms: Payer, read: () => Promise<Read>): Promise<Read> {
    const requireNoLoad = guardAgainstLoads(this.#backend.executor.coordinator);
    const page = await repeatWhileHeld(terms, read);
    requireNoLoad();
    return page;
  }

  /** The pages of {@link list}, one after another. */
  listPages(request: ListPagesRequest): AsyncGenerator<ListPage, undefined> {
    return listPages(this, request);
  }

  /**
   * Covers all databases, unless the request names one. As for a listing, the caller must be allowed to read every key with the prefix,
   * because sums reveal keys too.
   */
  async space({
    db,
    prefix,
    delimiters = DELIMITERS_DEFAULT,
    limit = SPACE_ROWS_DEFAULT,
  }: SpaceRequest): Promise<SpaceReport> {
    const { access } = this.#session;
    this.#session.require(SCAN);
    if (db !== undefined) this.#session.requireDatabase(db);
    const isConfined = db === undefined && access.principal.grants?.allows(SELECT) !== true;
    const databases = db === undefined && !isConfined ? ALL_DATABASES : [db ?? 0];
    // The request's bytes may be a view of a socket's buffer.
    const query = {
      databases,
      prefix: Uint8Array.from(prefix ?? []),
      delimiters: Uint8Array.from(delimiters),
    };
    if (!rangesOf(query).every((range) => mayReadRange(access, range)))
      throw access.denyRange(latin1(query.prefix));
    const report = await this.#backend.space.report(query, limit);
    return isConfined ? { ...report, warnings: [...report.warnings, ONLY_DATABASE_0] } : report;
  }

  /** The sizes of values on one replica each, for the keys that a listing or scan has returned to this caller. */
  async valueSizes(keys: readonly Uint8Array[]): Promise<(number | undefined)[]> {
    this.#session.require(SCAN);
    const stored = keys.map((key) => storedKey(this.database, key));
    const sizes = await this.#backend.space.valueSizes(stored);
    return sizes.map((size, i) => (this.#session.access.maySee(stored[i]!) ? size : undefined));
  }
}

/**
 * A page that has met a held key starts over, so that it keeps no memory for as long as the key is held. Each failed read has waited
 * for a request timeout.
 */
async function repeatWhileHeld<Page>(terms: Payer, read: () => Promise<Page>): Promise<Page> {
  if (terms.counts('held key')) return read();
  const { presence } = terms.account;
  let end: (() => void) | undefined;
  try {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (!isHeldError(error) || presence.hasLeft) throw error;
        end ??= presence.beginWait(() => {});
      }
    }
  } finally {
    end?.();
  }
}
