/** Checks the conditions under which a node may serve the peer RPCs of repair, recovery, moves and tombstone GC. */
import {
  RECORDS,
  RECORDS_PUSH,
  TREE_DIGEST,
  TREE_KEYS,
  TREE_LEAVES,
} from '../../../../src/replication/anti-entropy/rpcs.ts';
import { HINT, HINTS_OFFER } from '../../../../src/replication/hints/rpcs.ts';
import { BARRIER } from '../../../../src/replication/recovery/recovery-reports.ts';
import {
  COLLECT,
  COLLECT_EXCLUDE,
  COLLECT_PROMISE,
  EXPIRE_SLOTS,
} from '../../../../src/replication/tombstones/rpcs.ts';
import type { PeerRpc } from '../../../../src/wire/peer-rpc.ts';
import type { AuditedNode, Blame } from '../audited-node.ts';
import { tapRpcs } from '../rpc-tap.ts';

interface Conditions {
  /** The receiver may have a later epoch than the sender. It never has an earlier one. */
  readonly allowsLaterEpoch?: true;
  /** The reply describes the disk, so an fsync precedes it. */
  readonly isSynced?: true;
  /** It delivers records, which a member with an absence mark may not. */
  readonly isPush?: true;
}

const CONDITIONS = new Map<Pick<PeerRpc, 'name'>, Conditions>([
  ...[BARRIER, TREE_DIGEST, TREE_LEAVES, TREE_KEYS, RECORDS, HINTS_OFFER].map(
    (rpc) => [rpc, { allowsLaterEpoch: true }] as const,
  ),
  [RECORDS_PUSH, { allowsLaterEpoch: true, isPush: true }],
  [HINT, { allowsLaterEpoch: true, isPush: true }],
  [COLLECT_PROMISE, { isSynced: true }],
  [COLLECT_EXCLUDE, { isSynced: true }],
  [COLLECT, {}],
  [EXPIRE_SLOTS, {}],
]);

export function checkRpcConditions(node: AuditedNode, blame: Blame): void {
  const { state, coordinator, committer } = node.parts;
  const syncs = (): number => Array.from(committer.syncTimes.counts).reduce((sum, count) => sum + count);
  tapRpcs(node, ({ rpc, request, sender }) => {
    const conditions = CONDITIONS.get(rpc);
    if (conditions === undefined) return undefined;
    const { allowsLaterEpoch, isSynced, isPush } = conditions;
    const [{ epoch }, ownEpoch] = [request as { readonly epoch: number }, state.epoch];
    const isMarked = isPush && coordinator.placement.absences.has(sender);
    const syncsBefore = isSynced && syncs();
    const report = (problem: string): void =>
      blame('rpc', `${node.name} serves ${rpc.name} of ${sender} ${problem}`);
    return () => {
      if (allowsLaterEpoch ? ownEpoch < epoch : ownEpoch !== epoch)
        report(`from epoch ${epoch} at epoch ${ownEpoch}`);
      else if (isMarked) report('although the sender is marked absent');
      else if (isSynced && syncs() === syncsBefore) report('without an fsync');
    };
  });
}
