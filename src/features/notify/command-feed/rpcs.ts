/** The peer RPCs of MONITOR. They are separate from those of pub/sub, so no channel can read or forge the feed. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';

/** Monitors receive the lines unchanged, so a control character could break their protocol. */
const lines = s.where(
  s.convert(s.bytes, (bytes) => latin1(bytes), latin1Bytes),
  (text) => !/[^ -~\n]/.test(text),
);

export const MONITOR_INTEREST = peerRpc('MONITOR_INTEREST', 0xb8, {
  request: s.map({ wanted: s.boolean }),
  reply: s.empty,
});

export const MONITOR_LINES = peerRpc('MONITOR_LINES', 0xb9, {
  request: s.map({ lines }),
  reply: s.empty,
});
