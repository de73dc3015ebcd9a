/** Builds the parts with which a replica copies the pages that it lacks. */
import { TreeCompletion, type TreeCompletionOptions } from '../replication/pages/completion.ts';
import { PagedRecords, type PagedRecordsOptions } from '../replication/pages/paged-records.ts';
import { TreeCopier, type TreeCopierOptions } from '../replication/pages/tree-copier.ts';

export interface PageCopyParts {
  readonly copier: TreeCopier;
  readonly completion: TreeCompletion;
  readonly pagedRecords: PagedRecords;
}

export function composePageCopies(
  parts: Omit<TreeCopierOptions & TreeCompletionOptions & PagedRecordsOptions, keyof PageCopyParts>,
): PageCopyParts {
  const { clock, storage, committer, pages, space, scheduler } = parts;
  const { replica, unsynced, incomplete, fetcher, placement, peer } = parts;
  const copier = new TreeCopier({ storage, committer, pages, scheduler, fetcher });
  const completion = new TreeCompletion({
    clock,
    storage,
    pages,
    space,
    fetcher,
    placement,
    unsynced,
    incomplete,
    replica,
    copier,
  });
  replica.pageGate.copies = completion;
  const pagedRecords = new PagedRecords({ clock, storage, placement, peer, replica, completion });
  return { copier, completion, pagedRecords };
}
