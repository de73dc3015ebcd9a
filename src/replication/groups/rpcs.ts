/** The inquiry of a replica that has missed a group's outcome (`src/docs/groups.md`). */
import { nameSchema } from '../../membership/config/cluster-config.ts';
import { GROUPS_LEVEL } from '../../membership/config/feature-level.ts';
import { OUTCOME_BYTES_MAX } from '../../wire/group-messages.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';

export const GROUP_INQUIRE = peerRpc('GROUP_INQUIRE', 0x94, {
  level: GROUPS_LEVEL,
  request: s.map({ coordinator: nameSchema, group: s.count }),
  reply: s.map({
    /** Set if the replica has committed the group. */
    outcome: s.optional(s.where(s.bytes, ({ length }) => length <= OUTCOME_BYTES_MAX)),
    /** It knows the group, has not committed it, and will take no GROUP_COMMIT from its coordinator. */
    fenced: s.boolean,
  }),
});
