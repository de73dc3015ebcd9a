/** The proposer of the release whose highest feature level is 3. It shares no code with today's choice of acceptors. */
import { Agreement } from '../../../src/membership/agreement.ts';
import type { ClusterConfig, Member } from '../../../src/membership/config/cluster-config.ts';

export class Level3Agreement extends Agreement {
  override electorate(
    { members }: ClusterConfig,
    lost: readonly Member[],
  ): ReturnType<Agreement['electorate']> {
    const isSurvivor = ({ identity }: Member): boolean =>
      lost.every((member) => member.identity !== identity);
    const acceptors = level3Acceptors(members);
    const survivors = acceptors.filter(isSurvivor);
    const majority = Math.floor(acceptors.length / 2) + 1;
    const isMajority = survivors.length >= majority;
    const asked = survivors.length > 0 ? survivors : level3Acceptors(members.filter(isSurvivor));
    return { names: asked.map(({ name }) => name), needed: isMajority ? majority : asked.length, isMajority };
  }
}

/** The acceptors as every release up to level 3 computes them. Never change this. */
export function level3Acceptors(members: readonly Member[]): readonly Member[] {
  const staying = members.filter(({ leaving }) => leaving === undefined);
  const leaver = members.find(({ leaving }) => leaving === 'alive');
  if (staying.length === 1 && leaver !== undefined) return [...staying, leaver];
  const eligible = staying.length > 0 ? staying : members;
  return eligible.slice(0, eligible.length < 3 ? 2 : eligible.length < 5 ? 3 : 5);
}
