/** Rules for releasing the intents, the record and the lane of a transaction. */

import { copyBytes } from '../../../src/base/bytes.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { ABSENT } from '../../../src/ops/key-view.ts';
import { ID_BYTES } from '../../../src/transactions/protocol/intent.ts';
import { Lanes } from '../../../src/transactions/protocol/lanes.ts';
import type { Registers } from '../../../src/transactions/protocol/registers.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { isRecordKey, recordKeyOf } from '../../../src/transactions/protocol/transaction-record.ts';
import { Resolver } from '../../../src/transactions/resolver.ts';
import { Attempt } from '../../../src/transactions/sharing/attempt.ts';
import { simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { appendBoth, bug, commitWithoutRelease, get, SMALL_RUN } from './transaction-scripts.ts';
import { NOT_SERIALIZABLE } from './violations.ts';

const { storeRelease } = Steps.prototype;
const { cleanUp } = Attempt.prototype;
const { begin: beginLane } = Lanes.prototype;
const { sweep } = Resolver.prototype;

const coordinatorDropsRecord = bug(
  'a transaction gives up its record though a release timed out',
  NOT_SERIALIZABLE,
  async (run) => {
    await (await commitWithoutRelease(run, 'v1')).timeOut();
  },
  () =>
    patch(Attempt.prototype, {
      async cleanUp() {
        await cleanUp.call(this);
        return true;
      },
    }),
);

const resolverDropsRecord = bug(
  'a reader deletes the record of a transaction whose other keys are still locked',
  NOT_SERIALIZABLE,
  async (run) => {
    const releaseX = run.hold('release', 'x');
    const releaseY = await commitWithoutRelease(run, 'v1');
    await run.start('b', get('x'));
    await run.start('c', get('y'));
    await releaseX.proceed();
    await releaseY.proceed();
  },
  () =>
    patch(Resolver.prototype, {
      cleanUp(id) {
        return this.steps.deleteRecord(id);
      },
    }),
);

const releasesAnyIntent = bug(
  'a late release resolves the intent of another transaction',
  NOT_SERIALIZABLE,
  async (run) => {
    const releaseY = await commitWithoutRelease(run, 'v1');
    await run.start('b', get('y'));
    const committing = run.hold('commit');
    await run.start('b', ...appendBoth('v2'));
    await releaseY.proceed();
    await committing.proceed();
  },
  () =>
    patch(Steps.prototype, {
      storeRelease(key, id, written) {
        const update: Registers['update'] = (_, change) =>
          this.registers.update(key, (found, nowMs) => {
            if (found.isProvisional !== true) return change(found, nowMs);
            const value = Uint8Array.from(encodeValue(found.value!));
            value.set(id);
            return change({ ...found, value }, nowMs);
          });
        return storeRelease.call(new Steps({ update } as Registers, this.trees), key, id, written);
      },
    }),
);

const sweepsOnlyRecords = bug(
  'the sweeper finishes transaction records, but does not look for intents in storage',
  /is left with an intent/,
  async (run) => {
    const lockY = run.hold('lock', 'y');
    await run.start('a', ...appendBoth('v1'));
    await lockY.timeOut();
    await lockY.takeEffect();
  },
  () =>
    patch(Resolver.prototype, {
      async sweep(key) {
        return isRecordKey(key) ? sweep.call(this, key) : undefined;
      },
    }),
);

const laneReusedEarly = bug(
  'a transaction reuses a lane on which a Begin may still arrive',
  NOT_SERIALIZABLE,
  async (run) => {
    const firstBegin = run.hold('begin');
    const releaseY = await commitWithoutRelease(run, 'v1');
    await firstBegin.timeOut();
    await firstBegin.takeEffect();
    await run.start('b', get('y'));
    await releaseY.proceed();
  },
  () =>
    patch(Lanes.prototype, {
      begin(id, options) {
        const next = copyBytes(id);
        next[ID_BYTES - 1]!++;
        return beginLane.call(this, id, options).catch(() => beginLane.call(this, next, options));
      },
    }),
);

const laneReusedBesideReleases = bug(
  'a transaction reuses its lane before its releases are acknowledged',
  NOT_SERIALIZABLE,
  async (run) => {
    const releaseY = await commitWithoutRelease(run, 'v1');
    await run.start('b', get('y'));
    await releaseY.proceed();
  },
  () =>
    patch(Attempt.prototype, {
      async cleanUp() {
        void cleanUp.call(this);
        return true;
      },
    }),
);

const unconditionalDelete = bug(
  'a late delete removes the record of the next transaction in its lane',
  NOT_SERIALIZABLE,
  async (run) => {
    const firstRelease = await commitWithoutRelease(run, 'v1');
    const deletion = run.hold('deleteRecord');
    await run.start('b', get('y'));
    await firstRelease.proceed();
    const secondRelease = await commitWithoutRelease(run, 'v2');
    await deletion.proceed();
    await run.start('b', get('y'));
    await secondRelease.proceed();
  },
  () =>
    patch(Steps.prototype, {
      deleteRecord(id) {
        return this.registers.update(recordKeyOf(id), () => ({ next: ABSENT, result: undefined }));
      },
    }),
);

const recordsStay: PlantedBug = {
  name: 'the record of a finished transaction is never deleted',
  run: simulated({ ...SMALL_RUN, virtualSeconds: 2 }),
  violation: /^intents: . is left with /,
  plant: () => patch(Steps.prototype, { async deleteRecord() {} }),
};

export const CLEANUP_BUGS: readonly PlantedBug[] = [
  coordinatorDropsRecord,
  resolverDropsRecord,
  releasesAnyIntent,
  sweepsOnlyRecords,
  laneReusedEarly,
  laneReusedBesideReleases,
  unconditionalDelete,
  recordsStay,
];
