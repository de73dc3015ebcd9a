/** The replica's handlers for the peer RPCs about legacy request ids; `attempt-check.ts` is the coordinator's side. */

import { KeyRef } from '../ring/key-ref.js';
import type { Slot } from '../ring/slot.js';
import type { Version } from '../version/version.js';
import { handle, type RpcHandler } from '../wire/peer-rpc.js';
import type { LegacyReplica } from './attempt-check.js';
import { CALL_FATE, CALL_NOTE } from './rpcs.js';

export function attemptHandlers(replica: LegacyReplica): RpcHandler[] {
  const { attempts } = replica;
  const report = (slot: Slot, ballot: Version, requests: readonly Uint8Array[]) => {
    const tries = requests.map((request) => attempts.attemptsOf(request, ballot));
    return { knownFor: attempts.coverageMs(slot), tries };
  };
  return [
    handle(CALL_NOTE, ({ slot, ballot, calls: requests, answers: replies, replicas }) => {
      attempts.record({ slot, ballot, requests, replicas, ...(replies && { replies }) });
      return replies === undefined ? report(slot, ballot, requests) : {};
    }),
    handle(CALL_FATE, ({ slot, ballot, calls, key, hash, version }) => {
      const ref = new KeyRef();
      ref.set(key, 0, key.length, hash[0]!, hash[1]!);
      return {
        ...report(slot, ballot, calls),
        fate: replica.acceptanceStatusOf(ref, version.time, version.node),
      };
    }),
  ];
}
