/** The peer RPCs of hinted handoff, from a hint holder to the target. */

import { VERSION_TIME_MAX } from '../../version/version.ts';
import { senderEpoch } from '../../wire/epoch.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';

/** Records per HINT message. */
export const HINT_RECORDS_MAX = 256;

/** An engine key and a record. A malformed entry fails alone. */
const entry = s.lenient(s.tuple(s.bytes, s.bytes));

export type HintEntry = s.Infer<typeof entry>;

export const HINTS_OFFER = peerRpc('HINTS_OFFER', 0x60, {
  request: s.map({ epoch: senderEpoch, count: s.integer(1, 0xffffffff) }),
  reply: s.map({ credit: s.fallback(s.count, 0) }),
});

export const HINT = peerRpc('HINT', 0x66, {
  request: s.map({
    epoch: senderEpoch,
    clock: s.integer(0, VERSION_TIME_MAX),
    records: s.array(entry, HINT_RECORDS_MAX),
  }),
  reply: s.map({ answers: s.lenient(s.bytes) }),
});
