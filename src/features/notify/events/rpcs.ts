/** The peer RPCs behind `expired` events. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { REPLICAS_MAX } from '../../../base/limits.ts';
import { slotSchema } from '../../../replication/slot-schemas.ts';
import type { Slot } from '../../../ring/slot.ts';
import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';

const REPORTS_PER_CALL = 256;
export const CALL_TIMEOUT_MS = 3000;

/** A replica's statement that a value has lapsed there. */
export interface Report {
  /** The stored key, in Latin-1. */
  readonly key: string;
  readonly slot: Slot;
  /** The version of the value's expired form. */
  readonly time: number;
  readonly node: number;
  /** The slot's replica set at that moment, and its first epoch. */
  readonly owners: readonly string[];
  readonly since: number;
}

const storedKey = s.convert(s.bytes, (bytes) => latin1(bytes), latin1Bytes);
const report = s.convert(
  s.tuple(storedKey, slotSchema, s.count, s.count, s.array(s.string, REPLICAS_MAX), s.count),
  ([key, slot, time, node, owners, since]): Report => ({ key, slot, time, node, owners, since }),
  ({ key, slot, time, node, owners, since }) => [key, slot, time, node, owners, since] as const,
);
const reports = s.map({ reports: s.array(report, REPORTS_PER_CALL) });

export const LAPSES = peerRpc('LAPSES', 0xa2, { request: reports, reply: s.empty });

export const AWAIT_LAPSE = peerRpc('AWAIT_LAPSE', 0xa3, {
  mayWait: true,
  request: s.map({ report }),
  reply: s.empty,
});

export const CONFIRM_LAPSES = peerRpc('CONFIRM_LAPSES', 0xa6, {
  request: reports,
  reply: s.empty,
});

/** Groups reports into calls. */
export function* callsOf(
  all: Iterable<Report>,
  targetsOf: (report: Report) => readonly string[],
): Generator<[target: string, reports: Report[]]> {
  const open = new Map<string, Report[]>();
  for (const each of all)
    for (const target of targetsOf(each)) {
      const call = open.getOrInsert(target, []);
      if (call.push(each) < REPORTS_PER_CALL) continue;
      open.delete(target);
      yield [target, call];
    }
  yield* open;
}
