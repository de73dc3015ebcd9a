/** Creates a group committer, and an ordered index that follows it through storage failures. */
import { GroupCommitter, type GroupCommitterOptions } from '../commit/group-committer.js';
import { OrderedKeys } from './ordered-keys.js';
import type { IndexStorage } from './stored-values.js';

export function indexedCommitter(
  options: GroupCommitterOptions & Pick<IndexStorage, 'limits' | 'memoryLimitBytes' | 'random'>,
): {
  committer: GroupCommitter;
  orderedKeys: OrderedKeys;
} {
  const committer: GroupCommitter = new GroupCommitter({
    ...options,
    reload: async () => {
      // If this attempt to reopen fails, the next one may not report the loss again.
      if (options.engine.hasDroppedWrites === true) orderedKeys.onLoss();
      await options.reload?.();
      await orderedKeys.load();
    },
    onStateChange: (state) => {
      if (state === 'failed') orderedKeys.forgetMemory();
      else {
        if (committer.lostCommits !== undefined) orderedKeys.onLoss();
        orderedKeys.onStorageOpen();
      }
      options.onStateChange?.(state);
    },
  });
  const orderedKeys = new OrderedKeys({ ...options, committer });
  return { committer, orderedKeys };
}
