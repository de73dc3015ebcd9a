/** A speculative evaluation of a read on a paged collection. It gives up on anything but a small read, and never fails. */
import { definite, KvError } from '../../base/errors.ts';
import { bindValue } from '../../collections/collection.ts';
import { type PageName, type PageSource, PagesMissing } from '../../collections/tree/page-source.ts';
import { evaluate, type ResultBudget } from '../../ops/evaluate.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import type { Operation } from '../../ops/table.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import { UNRESERVED_BYTES_MAX } from '../../scheduling/memory/ledger.ts';
import { POSTPONED, Ticket, TOO_LONG } from '../../scheduling/work-budget.ts';
import type { Body } from '../../wire/body.ts';

const PAGE_BYTES_MAX = 64 * 1024;
/** No client sees this error. */
const NOT_SMALL = definite('TOO_LARGE', 'the read is too large to run ahead');

const UNRESERVED: ResultBudget = {
  cover(bytes) {
    if (bytes > UNRESERVED_BYTES_MAX) throw NOT_SMALL;
  },
};

export interface Probe {
  readonly key: Uint8Array;
  readonly operation: Operation;
  /** It has a value, whose bytes must not change. */
  readonly found: FoundKey;
  readonly nowMs: number;
}

/**
 * @param touched receives the pages that the operation has asked for.
 * @returns undefined if the operation is not small, or has failed.
 */
export function probe(
  { pages, work }: Pick<Coordinator, 'pages' | 'work'>,
  { key, operation, found, nowMs }: Probe,
  touched = new Map<PageName, Uint8Array | undefined>(),
): Promise<Body | undefined> {
  return pages.using(async (scope) => {
    const source = scope.source(key);
    const bound = { ...found, value: bindValue(found.value!, observed(source, touched)) };
    try {
      return await scope.run(() => {
        try {
          const outcome = work.attemptIfShort(new Ticket('read'), () =>
            evaluate(operation, bound, nowMs, UNRESERVED),
          );
          return outcome === POSTPONED || outcome === TOO_LONG ? undefined : outcome.result;
        } catch (error) {
          throw error instanceof PagesMissing ? new PagesMissing(source, error.refs) : error;
        }
      });
    } catch (error) {
      if (error instanceof KvError) return undefined;
      throw error;
    }
  });
}

function observed(source: PageSource, touched: Map<PageName, Uint8Array | undefined>): PageSource {
  let bytes = 0;
  return {
    keyId: source.keyId,
    pageBytes: source.pageBytes,
    nameOf: (page) => source.nameOf(page),
    get(ref) {
      if (!touched.has(ref.name)) bytes += ref.length;
      if (bytes > PAGE_BYTES_MAX) throw NOT_SMALL;
      const page = source.get(ref);
      touched.set(ref.name, page);
      return page;
    },
  };
}
