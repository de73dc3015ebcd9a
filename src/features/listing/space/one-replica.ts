/** Gets an answer for each slot from one of its replicas. They are tried in preference order, so every node asks the same ones. */
import { requireKvError } from '../../../base/errors.ts';
import type { Placement } from '../../../replication/peer.ts';
import type { Slot } from '../../../ring/slot.ts';

export interface Answers<Reply> {
  readonly replies: { readonly member: string; readonly reply: Reply }[];
  /** The error's message, by member. */
  readonly failures: Map<string, string>;
  /** The slots for which no replica has answered. */
  missingSlots: number;
}

/**
 * @param absent the members not to ask, with the reason.
 * @param ask rejects with a KvError if the member cannot answer.
 */
export async function askOneReplicaEach<Reply extends { readonly skipped: readonly Slot[] }>(
  placement: Placement,
  slots: readonly Slot[],
  absent: ReadonlyMap<string, string>,
  ask: (member: string, slots: readonly Slot[]) => Promise<Reply>,
): Promise<Answers<Reply>> {
  const answers: Answers<Reply> = { replies: [], failures: new Map(absent), missingSlots: 0 };
  const triedOwners = new Map<Slot, number>();
  /** Resolves with the slots that are left. */
  const askMember = async ([member, own]: [string, Slot[]]): Promise<readonly Slot[]> => {
    try {
      const reply = await ask(member, own);
      answers.replies.push({ member, reply });
      return reply.skipped;
    } catch (error) {
      answers.failures.set(member, requireKvError(error).message);
      return own;
    }
  };
  for (let left = slots; left.length > 0;) {
    const byMember = new Map<string, Slot[]>();
    for (const slot of left) {
      const [owners, tried] = [placement.owners(slot), triedOwners.get(slot) ?? 0];
      const at = owners.findIndex(({ name }, i) => i >= tried && !answers.failures.has(name));
      triedOwners.set(slot, at + 1);
      const member = owners[at]?.name;
      if (member === undefined) answers.missingSlots++;
      else if (byMember.has(member)) byMember.get(member)!.push(slot);
      else byMember.set(member, [slot]);
    }
    left = (await Promise.all([...byMember].map(askMember))).flat();
  }
  return answers;
}
