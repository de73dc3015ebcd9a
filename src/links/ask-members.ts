/** Sends one request to every other member, for a report that names those that did not answer. */
import { messageOf } from '../base/errors.ts';
import type { MissingMember } from '../base/load-report.ts';
import type { PeerRpc } from '../wire/peer-rpc.ts';
import type { PeerLink } from './peer-link.ts';

/** A member that does not respond within this time is reported as missing. */
const CALL_MS = 1500;

export interface Members {
  /** This node's. */
  readonly name: string;
  readonly peers: () => Iterable<PeerLink>;
}

/**
 * @param own this node's reply.
 * @param skipped members that are known to be missing.
 */
export async function askMembers<Q, R>(
  members: Members,
  rpc: PeerRpc<Q, R>,
  request: Q,
  own: R | Promise<R>,
  skipped: readonly MissingMember[] = [],
) {
  const replies = new Map<string, R>();
  const missing = [...skipped];
  const calls = Array.from(members.peers(), async (peer) => {
    const { name } = peer;
    if (skipped.some((member) => member.name === name)) return;
    if (!peer.isLive && !peer.hasFailedStorage) missing.push({ name, problem: 'it cannot be reached' });
    else
      await peer.call(rpc, request, CALL_MS).then(
        (reply) => replies.set(name, reply),
        (error: unknown) => missing.push({ name, problem: messageOf(error) }),
      );
  });
  replies.set(members.name, await own);
  await Promise.all(calls);
  return { replies, missing };
}
