/** Checks what a replica promises by its reply to a peer RPC: that it has waited for its groups, or has held its commits for a backup's cut. */
import type { AuditedNode, Blame } from './audited-node.ts';
import type { GroupChecks } from './group-checks.ts';
import { tapRpcs } from './rpc-tap.ts';

/** The readers of many keys. A scan of a backup's view is none. */
const AWAITS_GROUPS = ['REPLICA_SCAN', 'REPLICA_LIST', 'COUNT_KEYS', 'BARRIER', 'BACKUP_HOLD', 'BACKUP_POLL'];

interface Request {
  readonly backup?: string;
}

/** @param resumed the cuts whose BACKUP_RESUME has reached any node. All nodes share it. */
export function watchRpcs(node: AuditedNode, groups: GroupChecks, resumed: Set<string>, blame: Blame): void {
  const { committer } = node.parts;
  const progress = () => `${committer.committedSeq} batches and ${groups.opened} groups`;
  let held: { readonly backup: string; readonly progress: string; readonly isLate: boolean } | undefined;

  /** Runs on the request's arrival. @returns what to check if the replica replies without an error. */
  function onRequest(name: string, { backup }: Request): (() => void) | undefined {
    if (name === 'BACKUP_RESUME') {
      const [before, now] = [held, progress()];
      resumed.add(backup!);
      return () => {
        if (before === undefined || before.backup !== backup) return;
        if (before.isLate)
          blame('cut', `the view of ${node.name} counts, but was taken after a BACKUP_RESUME`);
        if (before.progress !== now)
          blame('cut', `${node.name} confirms its hold, but has gone from ${before.progress} to ${now}`);
      };
    }
    if (!AWAITS_GROUPS.includes(name) || (name === 'REPLICA_SCAN' && backup !== undefined)) return undefined;
    const open = [...groups.open];
    return () => {
      if (name === 'BACKUP_HOLD')
        held = { backup: backup!, progress: progress(), isLate: resumed.has(backup!) };
      const passed = open.find((group) => groups.open.has(group));
      if (passed !== undefined)
        blame('hold', `${node.name} answers ${name} before the earlier group ${passed.name} has ended`);
    };
  }

  tapRpcs(node, ({ rpc, request }) => onRequest(rpc.name, request as Request));
}
