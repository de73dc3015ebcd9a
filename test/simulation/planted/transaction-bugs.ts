/** Rules of the transaction protocol (`src/docs/transactions.md`), each with the interleaving that needs it. */

import { copyBytes, latin1 } from '../../../src/base/bytes.js';
import { encodeValue } from '../../../src/collections/collection.js';
import { ManyValues } from '../../../src/gateway/redis/execution/many-values.js';
import { LASTING_MARKS_LEVEL } from '../../../src/membership/config/feature-level.js';
import { ABSENT, type KeyState, KeyView } from '../../../src/ops/key-view.js';
import { BlockedRequests } from '../../../src/replication/coordinator/blocked-requests.js';
import { Coordinator } from '../../../src/replication/coordinator.js';
import { BackupIntents } from '../../../src/service/cluster/backup-intents.js';
import { decodeIntent, ID_BYTES } from '../../../src/transactions/intent.js';
import { Job } from '../../../src/transactions/job.js';
import { Lanes } from '../../../src/transactions/lanes.js';
import { Registers } from '../../../src/transactions/registers.js';
import { Resolver } from '../../../src/transactions/resolver.js';
import { Attempt } from '../../../src/transactions/sharing/attempt.js';
import { Locks } from '../../../src/transactions/sharing/locks.js';
import { copyOf, Snapshot } from '../../../src/transactions/snapshot.js';
import { Steps } from '../../../src/transactions/steps.js';
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  isRecordKey,
  NO_WRITES,
  recordKeyOf,
} from '../../../src/transactions/transaction-record.js';
import { encodeRecord, recordValue } from '../../../src/version/record.js';
import { NO_VERSION } from '../../../src/version/version.js';
import { markOf } from '../../support/appends.js';
import { decodeRecord } from '../../support/decoded-record.js';
import type { GivenOptions } from '../options.js';
import type { Step } from '../transactions/port.js';
import { simulated } from './finders.js';
import { type HeldStep, type Interleaving, interleaved } from './interleaving.js';
import { type PlantedBug, patch, undoAll } from './planted-bug.js';
import { FRACTURED_READ, NOT_SERIALIZABLE } from './violations.js';

const { begin, lock, commit, release } = Steps.prototype;
const { settle, cleanUp } = Attempt.prototype;
const { acquire, expire, validate } = Locks.prototype;
const { begin: beginLane } = Lanes.prototype;
const { pass } = Snapshot.prototype;
const { sweep } = Resolver.prototype;
const { write } = KeyView.prototype;
const { onRead } = ManyValues.prototype;

export const get = (key: string): Step => ({ kind: 'get', key });
export const set = (key: string, name: string, ttlMs = 0): Step => ({
  kind: 'set',
  key,
  value: `${name};`,
  ttlMs,
});
export const append = (key: string, name: string): Step => ({ kind: 'append', key, value: markOf(name) });
export const appendBoth = (name: string): Step[] => [append('x', name), append('y', name)];

export function bug(
  name: string,
  violation: RegExp,
  script: (run: Interleaving) => Promise<void>,
  plant: () => () => void,
): PlantedBug {
  return { name, run: interleaved(script), violation, plant };
}

/** The keys that the participants will write, from runs on absent keys. */
function writesAhead({ batch }: Locks): Set<string> {
  const states = { size: 0, get: () => ({ ...ABSENT, version: NO_VERSION }) };
  const runs = batch.participants().map(({ job }) => job.runAt(states, 0, 0));
  return new Set(runs.flatMap((run) => (typeof run === 'string' ? [] : [...run.writes.keys()])));
}

/** Validates only the keys that `isValidated` chooses. */
function validating(isValidated: (isWritten: boolean) => boolean): () => void {
  return patch(Locks.prototype, {
    async validate() {
      const writes = writesAhead(this);
      const skipped = [...this.states].filter(([name]) => !isValidated(writes.has(name)));
      for (const [name] of skipped) this.states.delete(name);
      const isValid = await validate.call(this);
      for (const [name, state] of skipped) this.states.set(name, state);
      return isValid;
    },
  });
}

/** Plain writes replace the intent on `x`, and then change `y` before the transaction locks it. */
async function writesBetweenLocks(run: Interleaving, ...steps: Step[]): Promise<void> {
  const lockY = run.hold('lock', 'y');
  await run.start('a', ...steps);
  await run.start('b', set('x', 'v2'));
  await run.start('b', set('y', 'v3'));
  await lockY.proceed();
}

/** A reader meets the intent of a transaction that is about to commit. */
async function readBeforeCommit(run: Interleaving): Promise<void> {
  const [committing, deletion] = [run.hold('commit'), run.hold('deleteRecord')];
  await run.start('a', ...appendBoth('v1'));
  await run.start('b', get('x'));
  await committing.proceed();
  await deletion.proceed();
}

/** Commits a transaction through node `a`, and holds back the release of `y`. */
async function commitWithoutRelease(run: Interleaving, name: string): Promise<HeldStep> {
  const releaseY = run.hold('release', 'y');
  await run.start('a', ...appendBoth(name));
  return releaseY;
}

/** Gives a planted bug the steps of a running node, which the patched class cannot reach by itself. */
function withLiveSteps(plant: (live: () => Steps) => () => void): () => void {
  let live: Steps;
  return undoAll(
    plant(() => live),
    patch(Steps.prototype, {
      begin(...args) {
        live = this;
        return begin.apply(this, args);
      },
    }),
  );
}

/** A transaction commits after a reader has read `x`, and before it reads `y`. */
async function commitBetweenReads(run: Interleaving, startReader: () => Promise<void>): Promise<void> {
  const readY = run.hold('get', 'y');
  await startReader();
  await run.start('a', ...appendBoth('v9'));
  await readY.proceed();
}

const noValidation = bug(
  'a transaction does not validate its locks',
  NOT_SERIALIZABLE,
  (run) => writesBetweenLocks(run, get('x'), append('y', 'v1')),
  () => validating(() => false),
);

const overwritesNotValidated = bug(
  'a transaction does not validate the keys that it overwrites',
  NOT_SERIALIZABLE,
  (run) => writesBetweenLocks(run, set('x', 'v1'), set('y', 'v1')),
  () => validating((isWritten) => !isWritten),
);

const readsNotLocked = bug(
  'a transaction does not lock the keys that it only reads',
  NOT_SERIALIZABLE,
  async (run) => {
    const lockY = run.hold('lock', 'y');
    await run.start('a', get('x'), append('y', 'v1'));
    await run.start('b', get('y'), append('x', 'v2'));
    await lockY.proceed();
  },
  () =>
    undoAll(
      validating((isWritten) => isWritten),
      patch(Locks.prototype, {
        async acquire() {
          const writes = writesAhead(this);
          for (const [name, key] of this.batch.keys)
            if (!writes.has(name) && !this.states.has(name))
              this.states.set(name, await this.steps.registers.read(key, copyOf, { waitsForIntents: true }));
          return acquire.call(this);
        },
      }),
    ),
);

const noAbort = bug(
  'a reader resolves the intent of a pending transaction without aborting it',
  NOT_SERIALIZABLE,
  readBeforeCommit,
  () =>
    patch(Resolver.prototype, {
      async outcomeOf(id) {
        return (await this.steps.readRecord(id))?.writes ?? NO_WRITES;
      },
    }),
);

const unconditionalCommit = bug(
  'a transaction commits though its record is no longer pending',
  NOT_SERIALIZABLE,
  readBeforeCommit,
  () =>
    patch(Steps.prototype, {
      commit(id, writes, round) {
        const next = encodeTransactionRecord({ id, state: 'committed', writes, round });
        return this.registers.update(recordKeyOf(id), () => ({ next, result: true }));
      },
    }),
);

const recordLast = bug(
  'a transaction writes its record after its intents',
  NOT_SERIALIZABLE,
  readBeforeCommit,
  () =>
    patch(Steps.prototype, {
      async begin() {},
      async commit(id, writes, round) {
        await begin.call(this, id, {});
        return commit.call(this, id, writes, round);
      },
    }),
);

const beginRepeated = bug(
  'a transaction repeats a Begin whose outcome is unknown',
  NOT_SERIALIZABLE,
  async (run) => {
    const [firstBegin, committing] = [run.hold('begin'), run.hold('commit')];
    await run.start('a', ...appendBoth('v1'));
    await firstBegin.timeOut();
    await run.start('b', get('x'));
    await firstBegin.takeEffect();
    await committing.proceed();
  },
  () =>
    patch(Steps.prototype, {
      begin(...args) {
        return begin.apply(this, args).catch(() => begin.apply(this, args));
      },
    }),
);

const lockRepeated = bug(
  'a transaction repeats a Lock whose outcome is unknown',
  NOT_SERIALIZABLE,
  async (run) => {
    const [lockX, lockY] = [run.hold('lock', 'x'), run.hold('lock', 'y')];
    await run.start('a', ...appendBoth('v1'));
    await lockX.timeOut();
    await run.start('b', set('x', 'v2'));
    await run.start('b', set('y', 'v3'));
    await lockX.takeEffect();
    await lockY.proceed();
  },
  () =>
    patch(Steps.prototype, {
      lock(...args) {
        return lock.apply(this, args).catch(() => lock.apply(this, args));
      },
    }),
);

const missingIsAborted = bug(
  'a transaction whose commit timed out takes a missing record for an abort',
  NOT_SERIALIZABLE,
  async (run) => {
    const committing = run.hold('commit');
    await run.start('a', ...appendBoth('v1'));
    await committing.takeEffect();
    await run.start('b', get('x'));
    await committing.timeOut();
  },
  () =>
    patch(Attempt.prototype, {
      async settle(...args) {
        const result = await settle.apply(this, args);
        return result.kind === 'unknown' ? { ...result, kind: 'failed' } : result;
      },
    }),
);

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
    await run.start('b', get('y'));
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
      release(key, id, writes) {
        const update: Registers['update'] = (_, change) =>
          this.registers.update(key, (found, nowMs) => {
            if (found.isProvisional !== true) return change(found, nowMs);
            const value = Uint8Array.from(encodeValue(found.value!));
            value.set(id);
            return change({ ...found, value }, nowMs);
          });
        return release.call(new Steps({ update } as Registers), key, id, writes);
      },
    }),
);

const noReread = bug(
  'a reader answers from the intent and the transaction record, and does not read the key again',
  NOT_SERIALIZABLE,
  async (run) => {
    const releaseY = await commitWithoutRelease(run, 'v1');
    const lookUp = run.hold('readRecord');
    await run.start('b', get('y'));
    await releaseY.proceed();
    await lookUp.proceed();
  },
  () =>
    withLiveSteps((live) =>
      patch(BlockedRequests.prototype, {
        async addRead(key, { bytes, start, length }, _r, _deadlineMs, responder, token) {
          const name = latin1(key.key());
          const { id, previous } = decodeIntent(Uint8Array.from(recordValue(bytes, start, length)));
          const writes = (await live().readRecord(id))?.writes;
          const { value } = writes?.get(name) ?? previous;
          const fields = { time: 1, node: 1, expiryMs: 0, tombstone: value === undefined };
          const record = encodeRecord({ ...fields, value: encodeValue(value ?? new Uint8Array(0)) }, 0);
          responder.onRead(token, record, 0, record.length);
        },
      }),
    ),
);

const singlePass = bug(
  'a read-only transaction makes no second pass over its keys',
  NOT_SERIALIZABLE,
  (run) => commitBetweenReads(run, () => run.start('b', get('x'), get('y'))),
  () =>
    patch(Snapshot.prototype, {
      async pass(watchOf) {
        await pass.call(this, watchOf);
        return true;
      },
    }),
);

const mgetSinglePass = bug(
  'MGET makes no second pass after it has seen the mark of a transaction',
  FRACTURED_READ,
  (run) => commitBetweenReads(run, () => run.startMget('b')),
  () =>
    patch(ManyValues.prototype, {
      onRead(token, bytes, start, length) {
        if (length === 0) return onRead.call(this, token, bytes, start, length);
        const { version, tombstone, expiryMs, value } = decodeRecord(bytes.slice(start, start + length));
        const unmarked = encodeRecord({ ...version, tombstone, expiryMs, value }, 0);
        onRead.call(this, token, unmarked, 0, unmarked.length);
      },
    }),
);

const markDropped = bug(
  'an atomic operation drops the mark of a transaction',
  FRACTURED_READ,
  async (run) => {
    const readY = run.hold('get', 'y');
    await run.startMget('b');
    await run.start('a', ...appendBoth('v1'));
    await run.start('a', append('y', 'v2'));
    await readY.proceed();
  },
  () =>
    patch(KeyView.prototype, {
      write(state) {
        if (state !== undefined) this.found = { ...this.found, mark: undefined };
        write.call(this, state);
      },
    }),
);

/** `x` expires after a transaction has locked it. Then `y` is written, before the transaction locks that. */
async function expiryBetweenLocks(run: Interleaving): Promise<void> {
  await run.start('a', set('x', 'v1', 150));
  const lockY = run.hold('lock', 'y');
  await run.start('a', get('x'), get('y'), append('y', 'v2'));
  await run.start('b', set('y', 'v3'));
  await lockY.proceed();
}

const expiryPerLock = bug(
  'a transaction evaluates expiry only as it locks each key',
  NOT_SERIALIZABLE,
  expiryBetweenLocks,
  () => patch(Locks.prototype, { expire() {} }),
);

const expiryNotCommitted = bug(
  'a transaction does not commit an expiry that it has seen',
  NOT_SERIALIZABLE,
  (run) => {
    run.cluster.skew('c', -60_000);
    return expiryBetweenLocks(run);
  },
  () =>
    patch(Locks.prototype, {
      expire(nowMs) {
        expire.call(this, nowMs);
        this.expired.clear();
      },
    }),
);

const expiryDropsMark = bug(
  'the expired form drops the mark of a transaction',
  NOT_SERIALIZABLE,
  async (run) => {
    await run.start('a', set('x', 'v1'));
    await run.start('a', set('y', 'v2'));
    const readY = run.hold('get', 'y');
    await run.startMget('b', true);
    await run.start('a', set('x', 'v3'), set('y', 'v3', 50));
    await readY.proceed();
  },
  () => patch(Registers.prototype, { featureLevel: LASTING_MARKS_LEVEL - 1 }),
);

const backupAsksCluster = bug(
  'a backup resolves an intent from the live transaction record, not from its cut',
  /^backup at .* violation: /,
  async (run) => {
    const releaseY = await commitWithoutRelease(run, 'v1');
    const readBackup = await run.cutBackup('b');
    await releaseY.proceed();
    await readBackup();
  },
  () =>
    withLiveSteps((live) =>
      patch(BackupIntents.prototype, {
        recordAt: (key) =>
          live().registers.read(key, ({ value }) => value && decodeTransactionRecord(encodeValue(value))),
      }),
    ),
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
        if (isRecordKey(key)) await sweep.call(this, key);
      },
    }),
);

const rewriteDropsFlag = bug(
  'an internal rewrite turns the intent of a transaction into a value',
  NOT_SERIALIZABLE,
  async (run) => {
    const releaseY = await commitWithoutRelease(run, 'v1');
    await run.rewrite('y');
    await releaseY.proceed();
  },
  () =>
    patch(Coordinator.prototype, {
      rewrite(key) {
        const apply = ({ value, expiryMs }: KeyState): KeyState => ({ value, expiryMs });
        this.executeAtomic(key, { seesIntents: true, apply, onDone() {}, onError() {} }, 0);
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

const beginBesideLocks = bug(
  'a transaction sends its Begin beside its locks, and awaits it only before the commit',
  NOT_SERIALIZABLE,
  async (run) => {
    const beginning = run.hold('begin');
    await run.start('a', ...appendBoth('v1'));
    await run.start('b', get('x'));
    await beginning.proceed();
  },
  () => {
    const begun = new Map<string, Promise<void>>();
    return patch(Steps.prototype, {
      async begin(id, options) {
        begun.set(latin1(id), begin.call(this, id, options));
      },
      async commit(id, ...rest) {
        await begun.get(latin1(id));
        return commit.call(this, id, ...rest);
      },
    });
  },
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

/** A calm, small run, for the bugs that show that the checkers of a whole run see transactions. */
export const SMALL_RUN: GivenOptions = {
  transactions: true,
  nodes: 3,
  engine: 'level',
  virtualSeconds: 10,
  faults: [],
  changeEveryMs: 0,
  repairEveryMs: 0,
};

const watchIgnored: PlantedBug = {
  name: 'a transaction locks a key without checking its WATCH',
  run: simulated({ ...SMALL_RUN, delayMs: [1, 10] }),
  violation: NOT_SERIALIZABLE,
  plant: () => patch(Job.prototype, { hasWatchChanged: () => false }),
};

const recordsStay: PlantedBug = {
  name: 'the record of a finished transaction is never deleted',
  run: simulated({ ...SMALL_RUN, virtualSeconds: 2 }),
  violation: /^intents: . is left with /,
  plant: () => patch(Steps.prototype, { async deleteRecord() {} }),
};

export const TRANSACTION_BUGS: readonly PlantedBug[] = [
  noValidation,
  overwritesNotValidated,
  readsNotLocked,
  noAbort,
  unconditionalCommit,
  recordLast,
  beginRepeated,
  lockRepeated,
  missingIsAborted,
  coordinatorDropsRecord,
  resolverDropsRecord,
  releasesAnyIntent,
  noReread,
  singlePass,
  mgetSinglePass,
  markDropped,
  expiryPerLock,
  expiryNotCommitted,
  expiryDropsMark,
  backupAsksCluster,
  sweepsOnlyRecords,
  rewriteDropsFlag,
  laneReusedEarly,
  laneReusedBesideReleases,
  beginBesideLocks,
  unconditionalDelete,
  watchIgnored,
  recordsStay,
];
