/** Safety checks before dead members are force-removed: the remaining members must hold every acknowledged write. */
import { errorFor, type KvError } from '../../base/errors.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { MOVE_PROGRESS } from '../../membership/rpcs.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';
import { isBehind, type Placement, type RemotePeer } from '../peer.ts';
import type { ReadonlySlots } from '../replica/non-voting-slots.ts';

const RPC_TIMEOUT_MS = 1000;

/**
 * A new owner catches up from n − majority + 1 of a slot's n replicas. Fewer replicas may lack acknowledged writes.
 * @throws KvError `QUORUM_UNAVAILABLE` if any slot would have too few live replicas left.
 */
export function requireCopies(placement: Placement, without: readonly string[], shortage?: string): void {
  let slots = 0;
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const owners = placement.owners(slot);
    if (!owners.some(({ name }) => without.includes(name))) continue;
    const left = owners.filter(
      (owner) => owner.isLive && !without.includes(owner.name) && !isBehind(placement, owner, slot),
    ).length;
    if (left < owners.length - majority(owners.length) + 1) slots++;
  }
  if (slots === 0) return;
  const message = `removing ${without.join(' and ')} may lose recent writes to ${slots} of ${SLOT_COUNT} slots, because too few of their replicas are up`;
  throw refusal(message, 'restart the nodes that are down', shortage);
}

/**
 * A recovering replica may need the members that are being removed, which could hold the only copy of its lost data.
 * @param unsynced the slots that this node is recovering.
 * @throws KvError `QUORUM_UNAVAILABLE` if this node or any live remaining member is recovering, or does not reply.
 */
export async function requireVotes(
  peers: { links(): Iterable<RemotePeer> },
  unsynced: ReadonlySlots,
  without: readonly string[],
  shortage?: string,
): Promise<void> {
  const others = [...peers.links()].filter(({ name, isLive }) => isLive && !without.includes(name));
  const requests = others.map(async (peer) => {
    const { voteless } = await peer.call(MOVE_PROGRESS, {}, RPC_TIMEOUT_MS).catch(() => {
      const risk = `${peer.name} did not say whether it must recover data from ${without.join(' and ')}`;
      throw refusal(risk, 'try again', shortage);
    });
    return voteless !== undefined && voteless > 0 ? [peer.name] : [];
  });
  const recovering = (await Promise.all(requests)).flat();
  if (recovering.length === 0 && unsynced.count === 0) return;
  const names = recovering.length === 0 ? 'this node' : recovering.join(' and ');
  const message = `${names} lost data and may need to recover it from ${without.join(' and ')}`;
  throw refusal(message, 'wait for recovery to finish, restart the nodes that are down', shortage);
}

/** @param shortage why the removal also needs `--force`, so that the operator learns of both flags at once. */
function refusal(risk: string, advice: string, shortage: string | undefined): KvError {
  return shortage === undefined
    ? errorFor('lossRisk', risk, advice)
    : errorFor('lossRiskAndShortage', risk, shortage, advice);
}
