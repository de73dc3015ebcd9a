/**
 * Checks that a transaction's second pass over a range succeeds only if its pages have no new record (`src/docs/transactions.md`). A
 * client would see a missed difference only if a key escaped both passes.
 */
import {
  type KnownRecord,
  ListedRange,
  type OwnKeys,
} from '../../../../src/transactions/listings/listed-range.ts';
import type { Match, Pass } from '../../../../src/transactions/listings/listing.ts';
import { RangePasses } from '../../../../src/transactions/listings/range-passes.ts';
import { isSameVersion } from '../../../../src/version/version.ts';
import { patch, undoAll } from '../../../simulation/planted/planted-bug.ts';
import type { Blame } from '../audited-node.ts';

/** @returns a function that ends the watch. */
export function watchRanges(blame: Blame): () => void {
  const firstPasses = new WeakMap<ListedRange, Map<string, KnownRecord>>();
  const ownKeys = new WeakMap<ListedRange, OwnKeys>();
  const [{ add, compare }, { second }] = [ListedRange.prototype, RangePasses.prototype];
  return undoAll(
    patch(ListedRange.prototype, {
      add(name, position, record) {
        firstPasses.getOrInsertComputed(this, () => new Map()).set(name, record);
        add.call(this, name, position, record);
      },
      compare(own) {
        ownKeys.set(this, own);
        return compare.call(this, own);
      },
    }),
    patch(RangePasses.prototype, {
      second(range, source, onPage) {
        let changed: Match | undefined;
        const isChanged = ({ name, record }: Match): boolean =>
          !ownKeys.get(range)!.has(name) && isNew(record, firstPasses.get(range)?.get(name));
        const readAgain = (pass: Pass): Promise<void> =>
          source.readAgain({
            ...pass,
            add(page) {
              changed ??= page.matches.find(isChanged);
              return pass.add(page);
            },
          });
        // The caller gets the pass's own promise, so the order of events stays.
        const running = second.call(this, range, { ...source, readAgain }, onPage);
        const onDone = (isSame: boolean): void => {
          if (isSame && changed !== undefined)
            blame('range', `a second pass accepts a new record of ${JSON.stringify(changed.name)}`);
        };
        running.then(onDone, () => {});
        return running;
      },
    }),
  );
}

/** An expired form has the time of its value. A page does not show the record of an unsettled key. */
function isNew(record: Match['record'], first: KnownRecord | undefined): boolean {
  if (typeof record === 'string') return false;
  if (typeof first !== 'object') return true;
  return (
    record.version.time !== first.version.time &&
    !isSameVersion(first.keptVersion ?? first.version, record.keptVersion)
  );
}
