/** The advisory peer RPC with which contending transactions decide who goes first. */

import { DATABASE_COUNT } from '../../base/databases.ts';
import { CLAIMED_KEYS_MAX } from '../../base/limits.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { KEY_NUMBER_BYTES } from './large-claims.ts';
import { PATTERN_BYTES_MAX, PATTERNS_MAX } from './patterns.ts';

/** The name of a turn or a claim, and the hashes of its keys. */
const named = {
  id: s.string,
  hashes: s.where(s.lenient(s.array(s.count)), (hashes = []) => hashes.length <= CLAIMED_KEYS_MAX),
};

const pattern = s.tuple(
  s.integer(0, DATABASE_COUNT - 1),
  s.where(s.bytes, ({ length }) => length <= PATTERN_BYTES_MAX),
);

export const CONTEND = peerRpc('CONTEND', 0x75, {
  request: s.steps({
    await: { id: s.bytes },
    turn: { ...named, brief: s.flag },
    release: named,
    claim: { ...named, hold: s.flag, patterns: s.optional(s.array(pattern, PATTERNS_MAX)) },
    unclaim: named,
    hold: {
      id: s.string,
      since: s.count,
      at: s.count,
      keys: s.optional(
        s.where(
          s.bytes,
          ({ length }) => length % KEY_NUMBER_BYTES === 0 && length <= KEY_NUMBER_BYTES * CLAIMED_KEYS_MAX,
        ),
      ),
    },
  }),
  reply: s.map({
    state: s.lenient(s.oneOf('running', 'ended', 'unknown')),
    long: s.flag,
    releasing: s.flag,
    granted: s.flag,
    waited: s.flag,
    parts: s.lenient(s.count),
  }),
});
