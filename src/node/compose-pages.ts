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
  const copier = new TreeCopier(parts);
  const completion = new TreeCompletion({ ...parts, copier });
  parts.replica.pageGate.copies = completion;
  return { copier, completion, pagedRecords: new PagedRecords({ ...parts, completion }) };
}
