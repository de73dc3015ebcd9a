/** Plots of a call that waits at one node while its client has sent it to another one, too, and those who knew of that are gone. */
import { calmed, type Plot } from './plots.ts';

/** Until a node that was started again is linked with the others. */
const LINKED_MS = 600;
/** Until data moves, and a link on which nothing arrives is given up. */
const MOVING_MS = 2800;
/** Until a replica that does not answer is asked no more. */
const SILENT_MS = 2500;

/**
 * A call waits at a node that reaches no replica; sent to another node, it takes place. Two of the three replicas restart, and know nothing
 * of that any more. Only they hear of the first one.
 */
export const forgottenCall: Plot = (world, random) => {
  const { holdings, keys, members } = world;
  const library = world.libraries.unusedName;
  const key = keys[0]!;
  const owners = holdings.owners(key);
  const coordinator = members.map(({ name }) => name).find((name) => !owners.includes(name));
  if (coordinator === undefined || owners.length !== 3) return [];
  const [knowing, ...others] = owners as [string, string, string];
  const held = owners.map((name) => `${coordinator} ${name}`);
  // After a stall it reads requests only when its links are back.
  const standstill = [`stall ${coordinator}`, `pass ${SILENT_MS}`, `wake ${coordinator}`];
  return [
    ...calmed(world),
    ...(random.below(2) === 0 ? standstill : []),
    ...held.map((link) => `hold ${link}`),
    `call ${library} ${key} append ${world.newValue()}`,
    `attempt ${library} 0 ${coordinator}`,
    `retry ${library} reset`,
    `attempt ${library} -1 ${knowing}`,
    'pass 20',
    `reply ${library} -1`,
    ...others.flatMap((name) => [
      `crash ${name} stored`,
      `start ${name}`,
      `until serves:${name}`,
      `release ${coordinator} ${name}`,
      `pass ${LINKED_MS}`,
    ]),
    `point sent-again,-then-forgotten running:${library} serves:${others[0]} serves:${others[1]}`,
    `hold ${knowing} ${coordinator}`,
    `pass ${SILENT_MS}`,
    `release ${knowing} ${coordinator}`,
    `release ${coordinator} ${knowing}`,
  ];
};

/** The same with a single replica, which does not restart: its key gets another one. */
export const movedCall: Plot = (world) => {
  const { ownership, holdings } = world;
  const library = world.libraries.unusedName;
  const key = world.keys.find((each) => holdings.owners(each)[0] !== ownership.config.members[0]!.name);
  if (key === undefined || ownership.isChanging) return [];
  // The second one is the next owner.
  const [owner, next, coordinator] = holdings.owners(key);
  if (coordinator === undefined) return [];
  return [
    ...calmed(world),
    `change ${next} replicas 1`,
    `until alone:${owner}:${key}`,
    'until settled',
    `hold ${coordinator} ${owner}`,
    `call ${library} ${key} append ${world.newValue()}`,
    `attempt ${library} 0 ${coordinator}`,
    `retry ${library} reset`,
    `attempt ${library} -1 ${next}`,
    'pass 20',
    `reply ${library} -1`,
    `change ${next} weight ${owner} 0`,
    `pass ${MOVING_MS}`,
    `point sent-again,-then-moved running:${library} alone:${owner}:${key}`,
    `release ${coordinator} ${owner}`,
  ];
};
