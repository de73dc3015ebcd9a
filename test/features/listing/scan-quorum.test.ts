/** Which runs a page of a scan waits for. Each member holds one key, its own name, so the page shows whose runs have counted. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { definite, type KvError } from '../../../src/base/errors.ts';
import { scanPage } from '../../../src/features/listing/ranges/by-slot/scan-page.ts';
import type { RangeMember } from '../../../src/features/listing/ranges/run-quorum.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { ScanRangeResult } from '../../../src/replication/replica/scan-range.ts';
import type { Slot } from '../../../src/ring/slot.ts';
import { engineKey } from '../../../src/storage/keyspace.ts';
import { encodeRecord } from '../../../src/version/record.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const EMPTY = new Uint8Array(0);
const RECORD = encodeRecord({ time: 1, node: 2, tombstone: false, expiryMs: 0, value: EMPTY }, 0);
const keyOf = (name: string) => engineKey(0 as Slot, latin1Bytes(name));

/** @param states of the members a, b and c. */
async function scanned(states: readonly string[], r: number): Promise<string> {
  const clock = new VirtualClock();
  const stateOf = ({ name }: Pick<RangeMember, 'name'>) => states['abc'.indexOf(name)];
  const owners = [...'abc'].map((name) => ({
    name,
    isSelf: false,
    isLive: stateOf({ name }) !== 'down',
    isSuspect: false,
    roundTripMs: 0,
    latencyMs: 0,
    replyTimes: { isStalled: stateOf({ name }) === 'stalled' },
  }));
  const reconnected = new Set<RangeMember>();
  const ask = async (member: RangeMember): Promise<ScanRangeResult> => {
    const state = stateOf(member);
    await pause(clock, state === 'slow' ? 1000 : 1);
    if (state === 'failing') throw definite('STORAGE_FAILED', 'no disk');
    if (state === 'reconnecting') reconnected.add(member);
    return {
      entries: [[keyOf(member.name), RECORD]],
      upTo: null,
      voteless: state === 'recovering' ? [0] : [],
      damaged: state === 'corrupt' ? [keyOf('k')] : [],
    };
  };
  const page = scanPage(
    { cursor: undefined, prefix: EMPTY, limit: 10, values: false, r },
    {
      clock,
      placement: { readQuorum: 0, writeQuorum: 0, owners: () => owners },
      recordsPerSlot: 10,
      ask,
      generationOf: (member) => +reconnected.has(member),
      resolveIntent: () => Promise.reject(new Error('not in this test')),
    },
  ).then(
    ({ entries }) => entries.map(({ key }) => latin1(key)).join(''),
    ({ code }: KvError) => code,
  );
  await clock.advanceAsync(2000);
  return page;
}

t.test('a page ends with the first quorum of intact, voting runs', async (t) => {
  for (const [states, r, expected] of [
    ['ok ok ok', 0, 'ab'],
    ['ok slow ok', 0, 'ac'],
    ['stalled ok ok', 0, 'bc'],
    ['ok failing ok', 0, 'ac'],
    ['recovering ok ok', 0, 'bc'],
    ['corrupt ok slow', 0, 'abc'],
    ['reconnecting ok ok', 0, 'bc'],
    ['reconnecting ok down', 0, 'QUORUM_UNAVAILABLE'],
    ['ok slow down', 0, 'ab'],
    ['ok ok slow', 3, 'abc'],
    ['ok slow down', 1, 'ab'],
    ['ok failing down', 1, 'a'],
  ] as const)
    t.equal(await scanned(states.split(' '), r), expected, `${states}, R = ${r}`);
});
