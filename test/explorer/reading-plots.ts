/** Reads that would be answered because another replica holds the same version: one whose word does not count. */

import { calmed, FAILED_MS, HEDGED_MS, type Plot } from './plots.ts';

/** Until a replica that has lost its disk has got back what one other has, and the other one is taken for silent. */
const SYNCED_MS = 1500;

/**
 * Of three replicas the reader has not got the last write. The second one had it, has lost its disk, and has got back only what the reader
 * has.
 */
export const comparedWithForgetful: Plot = (world, random) => {
  const { members, holdings, keys, clients } = world;
  const first = members[0]!.name;
  const key = keys[random.below(keys.length)]!;
  const owners = holdings.owners(key);
  const others = owners.filter((name) => name !== first);
  const [writer, lost] = others;
  const reader = owners.find((name) => name !== writer && name !== lost);
  const [client, other] = [...clients.values()].filter(({ isIdle }) => isIdle).map(({ name }) => name);
  if (other === undefined || reader === undefined || lost === undefined) return [];
  return [
    ...calmed(world),
    `request ${client} ${writer} ${key} set ${world.newValue()}`,
    'pass 50',
    `hold ${writer} ${reader}`,
    `request ${client} ${writer} ${key} set ${world.newValue()}`,
    'pass 50',
    `hold ${writer} ${lost}`,
    `disk ${lost}`,
    `pass ${FAILED_MS}`,
    `start ${lost}`,
    `until serves:${lost}`,
    `pass ${SYNCED_MS}`,
    `request ${other} ${reader} ${key} get`,
    `point compared-with-a-forgetful-one answered:${client} voteless:${lost}:${key}`,
    `pass ${HEDGED_MS}`,
    `release ${writer} ${reader}`,
    `release ${writer} ${lost}`,
  ];
};
