/** The peer RPCs with which the initiator of a backup manages the members' views. */

import { senderEpoch } from '../../../wire/epoch.ts';
import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';
import { slotFlags } from '../notes/rpcs.ts';

const backup = s.described('the request names no backup', s.string);
const MALFORMED_REPLY = 'sent a malformed reply';

export const BACKUP_HOLD = peerRpc('BACKUP_HOLD', 0x70, {
  request: s.map({
    backup,
    epoch: senderEpoch,
    /** Set for a continuous backup. */
    follower: s.optional(s.string),
    /** The follower's last moment. With it, the view serves only an increment. */
    since: s.optional(s.string),
  }),
  reply: s.described(MALFORMED_REPLY, s.map({ voteless: s.array(s.count) })),
});

export const BACKUP_RESUME = peerRpc('BACKUP_RESUME', 0x71, {
  request: s.map({ backup }),
  reply: s.described(MALFORMED_REPLY, s.map({ versionTime: s.count })),
});

export const BACKUP_KEEP = peerRpc('BACKUP_KEEP', 0x72, {
  request: s.map({ backup, cursor: s.lenient(s.bytes) }),
  reply: s.empty,
});

export const BACKUP_RELEASE = peerRpc('BACKUP_RELEASE', 0x73, {
  request: s.map({
    backup,
    takenAtMs: s.lenient(s.integer()),
    /** `takenAtMs` is a moment of a continuous backup. */
    isMoment: s.flag,
    /** The follower has saved the cut under this name, which accounts for the member's view of these slots. */
    saved: s.optional(s.map({ moment: s.string, slots: slotFlags })),
  }),
  reply: s.empty,
});
