/** Rules of the log engine, whose files lose what was not synced when the power fails. */
import { LogBatch } from '../../../src/storage/log/log-batch.ts';
import { LogSession } from '../../../src/storage/log/log-session.ts';
import type { LogEnd } from '../../../src/storage/log/recovery.ts';
import { ORDER_ONLY } from '../../explorer/exploration.ts';
import { failedFsyncDropsAPage } from '../scenarios/failed-fsync-drops-a-page.ts';
import { powerLostEverywhere } from '../scenarios/power-lost-everywhere.ts';
import { explored, playing } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const acknowledgedBeforeDisk: PlantedBug = {
  name: 'the log engine acknowledges what is not on the disk yet',
  run: playing(powerLostEverywhere),
  violation: /^a read after the restart: expected \d+, found (absent|\d+)$/,
  plant() {
    const { write } = LogBatch.prototype;
    return patch(LogBatch.prototype, {
      write(_sync, done) {
        write.call(this, false, done);
      },
    });
  },
};

const acknowledgedBeforeFile: PlantedBug = {
  name: 'the log engine acknowledges what its file does not have yet',
  run: explored({ nodes: 4, clients: 3, budgetMs: 2000, weights: ORDER_ONLY }),
  violation: /^audit: cache/,
  plant() {
    const { write } = LogBatch.prototype;
    return patch(LogBatch.prototype, {
      write(sync, done) {
        write.call(this, sync, () => {});
        queueMicrotask(() => done(undefined));
      },
    });
  },
};

const failedFsyncCounts: PlantedBug = {
  name: 'after a failed fsync, the log engine takes the acknowledged writes as fsynced',
  run: playing(failedFsyncDropsAPage),
  violation: /^unreadable fields after dropping page \d+: expected 0, found \d+$/,
  plant() {
    const { get } = Object.getOwnPropertyDescriptor(LogSession.prototype, 'end')!;
    return patch(LogSession.prototype, {
      get end() {
        const end: LogEnd | undefined = get!.call(this);
        return end && { ...end, synced: end.size };
      },
    });
  },
};

export const LOG_ENGINE_BUGS: readonly PlantedBug[] = [
  acknowledgedBeforeDisk,
  acknowledgedBeforeFile,
  failedFsyncCounts,
];
