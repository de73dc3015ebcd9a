import type { Answer } from '../support/frame-client.ts';
import type { World } from './scenario.ts';

/** Longer than the scenario. */
const NEVER_MS = 60_000;

/**
 * a has promised b to take nothing before an append, whose result only b gets; and c alone holds an older write. What a sends to
 * b stays late.
 */
export async function unheardAppend(
  world: World,
): Promise<{ readonly writing: Promise<Answer>; readonly appending: Promise<Answer> }> {
  const { network } = await world.formed();
  // A replica that restarts before it has stored its full-vote marker withholds every promised key.
  await world.quiet(1000);
  world.equal(await world.set('c', 'k', 'old', { quorum: 3 }), 'done', 'a write everywhere');
  for (const other of ['a', 'b']) network.setDelayOneWay('c', other, [NEVER_MS, NEVER_MS]);
  const writing = world.client('c').set('k', 'new', { budgetMs: 1000 });
  await world.quiet(5);
  network.cutOneWay('b', 'c');
  network.setDelayOneWay('a', 'b', [20, 20]);
  const appending = world.client('b').append('k', '+');
  await world.quiet(10);
  // The promise is on its way back to b, and what b sends next arrives nowhere.
  network.cutOneWay('b', 'a');
  await world.quiet(20);
  world.equal(world.disks('k'), { a: 'old', b: 'old+', c: 'new' }, 'on the disks, a moment later');
  for (const other of ['a', 'c']) network.reset('b', other);
  return { writing, appending };
}
