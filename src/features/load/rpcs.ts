/** The requests with which a member gathers a load report. It filters the replies by its caller's permissions. */
import { DIMENSIONS, WINDOW_MS_MAX } from '../../base/load-report.ts';
import { WAITED_KEYS_MAX } from '../../transactions/contention/wait-graph.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { NODE_LOAD } from './load-history.ts';
import { AMOUNT, CLIENT } from './load-table.ts';

const keys = s.array(s.string, WAITED_KEYS_MAX);

export const HOLDER = s.map({
  client: s.optional(CLIENT),
  script: s.optional(s.string),
  source: s.optional(s.string),
  heldMs: AMOUNT,
  keyCount: s.count,
  /** Those of the request that it holds. */
  keys,
});

export const LOAD_TABLE = peerRpc('LOAD_TABLE', 0xbc, {
  request: s.map({ by: s.oneOf(...DIMENSIONS), windowMs: s.integer(1, WINDOW_MS_MAX) }),
  reply: NODE_LOAD,
});

export const LOAD_WAITS = peerRpc('LOAD_WAITS', 0xbd, {
  request: s.map({ keys }),
  reply: s.map({
    waited: s.array(s.tuple(s.string, s.count), WAITED_KEYS_MAX),
    holders: s.array(HOLDER, WAITED_KEYS_MAX),
  }),
});
