/** Rules that keep readers and backups from seeing part of a transaction. */

import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { BackupIntents } from '../../../src/features/backup/take/backup-intents.ts';
import { ValuePasses } from '../../../src/gateway/redis/execution/value-passes.ts';
import { KeyView } from '../../../src/ops/key-view.ts';
import { BlockedRequests } from '../../../src/replication/coordinator/blocked-requests.ts';
import { Witness } from '../../../src/replication/coordinator/witness.ts';
import { decodeIntent } from '../../../src/transactions/protocol/intent.ts';
import { decodeTransactionRecord } from '../../../src/transactions/protocol/transaction-record.ts';
import { Snapshot } from '../../../src/transactions/snapshot.ts';
import { encodeRecord, recordValue } from '../../../src/version/record.ts';
import { decodeRecord } from '../../support/decoded-record.ts';
import { storePlainMarks } from '../../transactions/plain-marks.ts';
import type { Interleaving } from './interleaving.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import {
  append,
  appendBoth,
  bug,
  commitWithoutRelease,
  get,
  set,
  withLiveSteps,
} from './transaction-scripts.ts';
import { FRACTURED_READ, NOT_SERIALIZABLE } from './violations.ts';

const { pass } = Snapshot.prototype;
const { write } = KeyView.prototype;
const { onRead } = ValuePasses.prototype;

/** A transaction commits after a reader has read `x`, and before it reads `y`. */
async function commitBetweenReads(run: Interleaving, startReader: () => Promise<void>): Promise<void> {
  const readY = run.hold('get', 'y');
  await startReader();
  await run.start('a', ...appendBoth('v9'));
  await readY.proceed();
}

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
          const writes = await live()
            .writesOf(await live().readRecord(id))
            .lookUp(latin1Bytes(name));
          const { value } = writes.get(name) ?? previous;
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
  'MGET takes the results of different comparisons for one instant',
  NOT_SERIALIZABLE,
  (run) => commitBetweenReads(run, () => run.startMget('b')),
  () => {
    const step = { peer: {}, number: 1 };
    return patch(Witness.prototype, { takeStep: () => step });
  },
);

const weakSinglePass = bug(
  'an MGET with R = 1 takes no snapshot after it has seen the mark of a transaction',
  FRACTURED_READ,
  (run) => commitBetweenReads(run, () => run.startWeakMget('b')),
  () =>
    patch(ValuePasses.prototype, {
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
    await run.startWeakMget('b');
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

const expiryDropsMark = bug(
  'the expired form drops the mark of a transaction',
  NOT_SERIALIZABLE,
  async (run) => {
    await run.start('a', set('x', 'v1'));
    await run.start('a', set('y', 'v2'));
    const readY = run.hold('get', 'y');
    await run.startWeakMget('b', true);
    await run.start('a', set('x', 'v3'), set('y', 'v3', 50));
    await readY.proceed();
  },
  storePlainMarks,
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

export const READ_BUGS: readonly PlantedBug[] = [
  noReread,
  singlePass,
  mgetSinglePass,
  weakSinglePass,
  markDropped,
  expiryDropsMark,
  backupAsksCluster,
];
