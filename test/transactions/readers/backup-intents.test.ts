/** Which transaction record a backup takes when the views of its cut differ. */

import assert from 'node:assert/strict';
import t from 'tap';
import { latin1, toBytes } from '../../../src/base/bytes.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { BackupIntents } from '../../../src/features/backup/take/backup-intents.ts';
import type { KeyState } from '../../../src/ops/key-view.ts';
import type { ScanRangeResult } from '../../../src/replication/replica/scan-range.ts';
import { RoundTrips } from '../../../src/replication/round-trips.ts';
import { Stragglers } from '../../../src/replication/stragglers.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { encodeIntent, ID_BYTES } from '../../../src/transactions/protocol/intent.ts';
import { encodeTransactionRecord } from '../../../src/transactions/protocol/transaction-record.ts';
import { encodeRecord, headerOf } from '../../../src/version/record.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const hasher = await loadKeyHasher();
const id = new Uint8Array(ID_BYTES);
const KEY = toBytes('k');
const writes = new Map([['k', { value: toBytes('new'), expiryMs: 0 }]]);
const previous = { value: toBytes('old'), expiryMs: 0, version: { time: 1, node: 2 } };

function recordOf(time: number, { value, isProvisional }: KeyState): Uint8Array {
  const fields = { time, node: 2, tombstone: value === undefined, expiryMs: 0, isProvisional };
  return encodeRecord({ ...fields, value: encodeValue(value ?? new Uint8Array(0)) }, 0);
}

const INTENT = recordOf(2, encodeIntent({ id, coordinator: 'a', previous }));
const RECORDS: Readonly<Record<string, Uint8Array>> = {
  pending: recordOf(1, encodeTransactionRecord({ id, state: 'pending', writes: new Map() })),
  committed: recordOf(2, encodeTransactionRecord({ id, state: 'committed', writes })),
  aborted: recordOf(3, encodeTransactionRecord({ id, state: 'aborted', writes: new Map() })),
  reused: recordOf(4, encodeTransactionRecord({ id: id.with(ID_BYTES - 1, 1), state: 'committed', writes })),
  deleted: recordOf(5, { value: undefined, expiryMs: 0 }),
};

/** @param views per replica: a name in {@link RECORDS}, `none`, `down`, `frozen`, `corrupt` or `voteless`. */
function intentsOver(views: string[]): BackupIntents {
  const owners = views.map((view, i) => ({
    name: `${i}`,
    isSelf: false,
    isLive: true,
    isSuspect: false,
    roundTripMs: 0,
    latencyMs: 0,
    replyTimes: { isStalled: view === 'frozen' },
  }));
  return new BackupIntents(
    {
      placement: { readQuorum: 0, writeQuorum: 0, owners: () => owners },
      async ask({ name }, { from, values }): Promise<ScanRangeResult> {
        const view = views[Number(name)]!;
        if (view === 'down') throw new Error('no reply');
        if (view === 'frozen') return new Promise(() => {});
        const record = RECORDS[view];
        return {
          entries: record === undefined ? [] : [[from, values ? record : headerOf(record)]],
          upTo: null,
          voteless: view === 'voteless' ? [0] : [],
          damaged: view === 'corrupt' ? [from] : [],
        };
      },
    },
    hasher,
    new Stragglers(new VirtualClock(), new RoundTrips()),
    () => assert.fail('no record is paged'),
  );
}

const resolve = async (intents: BackupIntents) =>
  latin1(encodeValue((await intents.resolve(KEY, INTENT)).value!));

t.test('a commit counts unless the views prove that no majority had it', async (t) => {
  const cases = {
    'committed committed none': 'new',
    'pending committed committed': 'new',
    'committed pending pending': 'old',
    'committed pending down': 'new',
    'frozen committed committed': 'new',
    'pending frozen pending': 'old',
    'none corrupt committed': 'new',
    'voteless pending committed': 'new',
    'committed aborted down': 'old',
    'committed deleted down': 'old',
    'committed reused reused': 'old',
    'none none none': 'old',
    'committed committed pending pending pending': 'old',
    'committed committed pending pending down': 'new',
  };
  for (const [views, value] of Object.entries(cases))
    t.equal(await resolve(intentsOver(views.split(' '))), value, views);
});

t.test('a key that the transaction did not write keeps its state', async (t) => {
  const { value } = await intentsOver(['committed']).resolve(toBytes('other'), INTENT);
  t.equal(latin1(encodeValue(value!)), 'old');
});

t.test('without a majority it fails, and an outcome stays once it is known', async (t) => {
  const views = ['committed', 'corrupt', 'down'];
  const intents = intentsOver(views);
  await t.rejects(resolve(intents), {
    code: 'QUORUM_UNAVAILABLE',
    message: /1: its record is corrupt; 2: no reply/,
  });
  views[1] = 'pending';
  t.equal(await resolve(intents), 'new');
  views[2] = 'pending';
  t.equal(await resolve(intents), 'new');
});
