/** The rules of a continuous backup's increments (`src/docs/backup.md`). */
import { isSystemKey } from '../../../src/base/system-keys.ts';
import { ChangeNotes } from '../../../src/features/backup/notes/change-notes.ts';
import { Followers } from '../../../src/features/backup/notes/followers.ts';
import { NotedView } from '../../../src/features/backup/notes/noted-view.ts';
import { Backups } from '../../../src/features/backup/take/backups.ts';
import { KeySnapshot } from '../../../src/storage/records/key-snapshot.ts';
import { SHORT } from './checked-bugs.ts';
import { simulated } from './finders.ts';
import * as scripts from './increment-scripts.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';

const { add, isInStep, onSaved } = ChangeNotes.prototype;
const { onPoll } = Followers.prototype;
const { increment } = Backups.prototype;
const { beforeChange } = KeySnapshot.prototype;

const DIFFERS = /the last moment and a full backup differ/;
const TORN = /^moment at .* violation: /;
const followed = simulated({
  ...SHORT,
  changeEveryMs: 0,
  backupEveryMs: 500,
  follows: true,
  virtualSeconds: 2,
});

/** One mechanism serves two rules, in increments and in full backups. Each script depends on only one of these. */
const notesNothingAgain = () => patch(NotedView.prototype, { note() {} });

/** @param isWrong whether the notes claim to be in step, given the moment that they last saved. */
function claimingInStep(isWrong: (saved: string | undefined) => boolean): () => void {
  const moments = new WeakMap<ChangeNotes, string>();
  return patch(ChangeNotes.prototype, {
    onSaved(moment, wasRead) {
      moments.set(this, moment);
      onSaved.call(this, moment, wasRead);
    },
    isInStep(slot, moment) {
      return isWrong(moments.get(this)) || isInStep.call(this, slot, moment);
    },
  });
}

export const INCREMENT_BUGS: readonly PlantedBug[] = [
  {
    name: 'increments: a restarted replica is in step',
    run: scripts.restartAfterAWrite,
    violation: DIFFERS,
    plant: () => claimingInStep((saved) => saved === undefined),
  },
  {
    name: 'increments: a replica whose notes are full stays in step',
    run: scripts.manyWrites,
    violation: DIFFERS,
    plant: () =>
      patch(ChangeNotes.prototype, {
        add(...change) {
          if (this.bytes < 2900) add.apply(this, change);
        },
      }),
  },
  {
    name: 'increments: a replica that removes a value without a tombstone stays in step',
    run: scripts.deletedWhileMovedAway,
    violation: DIFFERS,
    plant: () => patch(ChangeNotes.prototype, { dropSlot() {} }),
  },
  {
    name: 'increments: a replica is in step with any moment',
    run: scripts.olderMoment,
    violation: DIFFERS,
    plant: () => claimingInStep((saved) => saved !== undefined),
  },
  {
    name: 'increments: a replica comes into step where its view was not read',
    run: scripts.viewLeftOut,
    violation: DIFFERS,
    plant: () =>
      patch(ChangeNotes.prototype, {
        onSaved(moment) {
          onSaved.call(this, moment, () => true);
        },
      }),
  },
  {
    name: 'increments: a release also clears the notes from after the cut',
    run: followed,
    violation: /^backups: .* though /,
    plant: () =>
      patch(ChangeNotes.prototype, {
        onSaved(moment, wasRead) {
          onSaved.call(this, moment, wasRead);
          this.beginCut(0);
          onSaved.call(this, moment, wasRead);
        },
      }),
  },
  {
    name: 'increments: a key on which the views differ does not stay noted',
    run: scripts.minorityInAnIncrement,
    violation: DIFFERS,
    plant: notesNothingAgain,
  },
  {
    name: 'increments: a key on which the views of a full backup differ is not noted',
    run: scripts.minorityInAFullBackup,
    violation: DIFFERS,
    plant: notesNothingAgain,
  },
  {
    name: 'increments: a key with an intent does not stay noted',
    run: scripts.commitAfterAnIncrement,
    violation: TORN,
    plant: notesNothingAgain,
  },
  {
    name: 'increments: a key with an intent in a full backup is not noted',
    run: scripts.commitAfterAFullBackup,
    violation: TORN,
    plant: notesNothingAgain,
  },
  {
    name: 'increments: the cut is skipped although members have notes',
    run: followed,
    violation: /^backups: .* though /,
    plant: () =>
      patch(Followers.prototype, {
        async onPoll(request) {
          return { ...(await onPoll.call(this, request)), hasNotes: false };
        },
      }),
  },
  {
    name: 'increments: the cut is skipped on the report of a minority',
    run: scripts.isolatedInitiator,
    violation: /is called unchanged/,
    plant() {
      let hasNotes = false;
      return undoAll(
        patch(Followers.prototype, {
          async onPoll(request) {
            const poll = await onPoll.call(this, request);
            hasNotes ||= poll.hasNotes;
            return poll;
          },
        }),
        patch(Backups.prototype, {
          increment(...request) {
            return increment.apply(this, request).catch((error: unknown) => {
              if (hasNotes) throw error;
              return { outcome: 'unchanged', atMs: 0 };
            });
          },
        }),
      );
    },
  },
  {
    name: 'increments: the hash of a slot counts although a write has joined the last batch of the view',
    run: scripts.writesJoinTheLastBatch,
    violation: DIFFERS,
    plant: () => patch(NotedView.prototype, { beforeChange() {} }),
  },
  {
    name: 'increments: a replica does not copy a record that changes after the cut',
    run: followed,
    violation: /^backups: .* after its cut/,
    plant: () =>
      patch(KeySnapshot.prototype, {
        beforeChange(key, seq) {
          if (isSystemKey(key.key)) beforeChange.call(this, key, seq);
        },
      }),
  },
];
