/** An ordered index with its background task on a virtual disk, and what it should list. */

import assert from 'node:assert/strict';
import { latin1Bytes, wholeOf } from '../../../src/base/bytes.ts';
import { type KeyRange, positionOf, rangesPast, storedKeyAt } from '../../../src/base/key-range.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { isSystemKey } from '../../../src/base/system-keys.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { isSlot, slotOf } from '../../../src/ring/slot.ts';
import { Scheduler } from '../../../src/scheduling/scheduler.ts';
import { engineKey, firstBytes, keyOfEngineKey } from '../../../src/storage/keyspace.ts';
import { type KeyState, LIVE, REMOVED, TOMBSTONE } from '../../../src/storage/ordered/changes.ts';
import { IndexTask } from '../../../src/storage/ordered/index-task.ts';
import { OrderedKeys } from '../../../src/storage/ordered/ordered-keys.ts';
import type { ReadOptions } from '../../../src/storage/ordered/range-read.ts';
import type { OrderedLimits } from '../../../src/storage/ordered/stored-values.ts';
import { Space } from '../../../src/storage/space/space.ts';
import { encodeRecord, isTombstone } from '../../../src/version/record.ts';
import { steadyDisk } from '../../support/log-disk.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { RecordedLog } from '../fixtures/recorded-log.ts';
import { testStorage } from '../fixtures/test-storage.ts';

export const EVERYTHING = [{ from: '\x00', to: '\x10' }];
export const TINY = { leafBytes: 64, journalBytes: 600 };
export const FORWARD: ReadOptions = { isReverse: false, tombstones: false, limit: 1000 };

export type Content = ReadonlyMap<string, Uint8Array>;
export type States = Map<string, KeyState>;

const hasher = await loadKeyHasher();

interface RigOptions {
  readonly content?: Content;
  readonly limits?: OrderedLimits;
  readonly batchOpsMax?: number;
}

export type Rig = Awaited<ReturnType<typeof openRig>>;

/** The index is loaded, but not enabled. */
export async function openRig({ content = new Map(), ...options }: RigOptions = {}) {
  const [clock, disk, log] = [new VirtualClock(), steadyDisk(), new RecordedLog()];
  for (const [key, value] of content) disk.edit(key, value);
  const engine = disk.engine(clock);
  await clock.finish(engine.open());
  const random = new SeededRandom(2);
  const { storage, committer } = testStorage({ ...options, engine, clock, log });
  const orderedKeys = new OrderedKeys({ ...options, engine, clock, random, log, storage });
  const parts = { clock, engine, storage, committer, orderedKeys, log, space: new Space('a', clock, log) };
  const scheduler = new Scheduler(clock, () => 0);
  const task = new IndexTask({
    ...parts,
    scheduler,
    isSound: () => true,
  });
  await clock.finish(storage.start(async () => {}));
  return {
    ...parts,
    disk,
    scheduler,
    set(position: string, state: KeyState = LIVE): void {
      const key = storedKeyAt(position);
      hasher.hash(key);
      const where = engineKey(slotOf(hasher.hi), key);
      const fields = {
        time: 1,
        node: 2,
        tombstone: state === TOMBSTONE,
        expiryMs: 0,
        value: new Uint8Array(0),
      };
      const seq =
        state === REMOVED
          ? committer.deleteRecord(where)
          : committer.putRecord(where, wholeOf(encodeRecord(fields, hasher.lo)));
      const ref = new KeyRef();
      ref.set(key, 0, key.length, hasher.hi, hasher.lo);
      if (seq !== 0) orderedKeys.onChange(ref, state);
    },
    run(ms = 1000): Promise<void> {
      task.onTick();
      return clock.advanceAsync(ms);
    },
    list(options = FORWARD, ranges: readonly KeyRange[] = EVERYTHING): string[] {
      const listed: string[] = [];
      for (let left = ranges; ;) {
        const { positions, boundary } =
          orderedKeys.read(left, options) ?? assert.fail('the index is not complete');
        assert.ok(positions.length <= options.limit);
        listed.push(...positions);
        if (boundary === undefined) return listed;
        const rest = rangesPast(left, boundary, options.isReverse);
        assert.notDeepEqual(rest, left, 'a read makes progress');
        left = rest;
      }
    },
  };
}

export function statesOfRecords(content: Content): States {
  const states: States = new Map();
  for (const [id, record] of content) {
    const where = latin1Bytes(id);
    const key = keyOfEngineKey(where);
    if (isSlot(firstBytes(where)) && !isSystemKey(key))
      states.set(positionOf(key), isTombstone(record, 0) ? TOMBSTONE : LIVE);
  }
  return states;
}

export function expectedOf(
  states: States,
  options: ReadOptions,
  ranges: readonly KeyRange[] = EVERYTHING,
): string[] {
  const sorted = [...states]
    .filter(([, state]) => state === LIVE || (options.tombstones && state === TOMBSTONE))
    .map(([position]) => position)
    .filter((position) => ranges.some(({ from, to }) => from <= position && position < to))
    .sort();
  return options.isReverse ? sorted.reverse() : sorted;
}

/** Asserts that a start on this content finds a complete index that matches the records. @returns their number. */
export async function assertIndexed(content: Content): Promise<number> {
  const rig = await openRig({ content });
  const states = statesOfRecords(content);
  for (const options of [FORWARD, { ...FORWARD, tombstones: true }])
    assert.deepEqual(rig.list(options), expectedOf(states, options));
  return states.size;
}
