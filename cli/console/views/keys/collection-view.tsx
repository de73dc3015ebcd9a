/** Shows a collection a page at a time. */
import { useMemo, useState } from 'preact/hooks';
import { formatCount } from '../../../../src/base/quantity.js';
import { useResource } from '../../api/use-resource.js';
import { Button } from '../../ui/button.js';
import { Empty, ErrorState, Loading } from '../../ui/states.js';
import { type Entry, readKey } from './key-requests.js';
import { elementCount } from './value-formats.js';
import { ValueView } from './value-view.js';

/** Enough for the JSON of any page, unless its only element is huge. */
const SHOWN_BYTES_MAX = 512 * 1024;

/** @param first has the first page. Later pages are of the key's current version. */
export function CollectionView({ bytes, first }: { bytes: Uint8Array; first: Entry }) {
  // Pages of large elements are shorter, so the way back must be remembered.
  const [offsets, setOffsets] = useState<readonly number[]>([]);
  const offset = offsets.at(-1) ?? 0;
  const { data, error, reload } = useResource(
    async (signal) => (offset === 0 ? first : readKey(bytes, { offset, signal })),
    [first, offset],
  );
  const page = offset === 0 ? first : data;
  const count = useMemo(() => (page?.type === first.type ? elementCount(page.value) : 0), [page]);
  const hasNext = count > 0 && offset + count < page!.elements;
  return (
    <>
      {(offset > 0 || hasNext) && (
        <nav class="row" aria-label="Elements">
          <p class="muted small keys-grow" role="status">
            {count > 0 &&
              `Elements ${formatCount(offset + 1)} to ${formatCount(offset + count)} of ${formatCount(page!.elements)}.`}
            {count > 0 && page!.etag !== first.etag && ' The key has changed since you opened it.'}
          </p>
          <Button
            isSmall
            disabledReason={offset > 0 ? undefined : 'This is the first page.'}
            onClick={() => setOffsets(offsets.slice(0, -1))}
          >
            Previous elements
          </Button>
          <Button
            isSmall
            disabledReason={hasNext ? undefined : 'There are no further elements.'}
            onClick={() => setOffsets([...offsets, offset + count])}
          >
            Next elements
          </Button>
        </nav>
      )}
      {error !== undefined ? (
        <ErrorState title="Could not read the elements" error={error} onRetry={reload} />
      ) : page === undefined ? (
        <Loading />
      ) : count === 0 && offset > 0 ? (
        <Empty title="These elements no longer exist" />
      ) : (
        <ValueView label="Value" value={page!.value} bytesMax={SHOWN_BYTES_MAX} />
      )}
    </>
  );
}
