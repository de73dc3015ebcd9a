/** What happens by itself, and when: messages arrive, logs are written, timers run, turns of the event loop end. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { FLAG_REPAIR, REPLICA_APPLY } from '../../../src/wire/message-type.ts';
import type { World } from '../world.ts';
import { offerAt, type StepKind } from './step-kind.ts';

/** At the end of a step at a node: more will happen there in the same turn of its event loop. */
const SAME_TURN = '&';
/** One step of so many leaves the turn open. */
const SAME_TURN_IN = 6;
/** How late a timer can be while those of other nodes run. */
const TIMER_LATE_MS_MAX = 60;

function withinTurn(words: readonly string[], random: SeededRandom): string[] {
  return random.below(SAME_TURN_IN) === 0 ? [...words, SAME_TURN] : [...words];
}

/** The step has woken this node. */
function wake(world: World, name: string, words: readonly string[]): void {
  if (words.at(-1) === SAME_TURN) world.openTurns.add(name);
  else world.openTurns.delete(name);
}

export function isWriteBack(frame: Uint8Array | undefined): boolean {
  return frame !== undefined && frame[4] === REPLICA_APPLY && (frame[5]! & FLAG_REPAIR) !== 0;
}

/** `message a b`: the next frame on a connection from a to b arrives; `message a b 2` on their second connection. */
export const message: StepKind = {
  name: 'message',
  weight: 8,
  offer(world, offers) {
    const first = offers.length;
    for (const end of world.arrivals()) {
      const { host: node, peerHost: from } = end;
      let count = 1;
      for (let i = first; i < offers.length; i++)
        if (offers[i]!.node === node && offers[i]!.from === from) count++;
      const words = count === 1 ? [from, node] : [from, node, String(count)];
      offers.push({ kind: this, words, node, from, isWriteBack: isWriteBack(end.next?.frame) });
    }
  },
  draw: (_world, { words }, random) => withinTurn(words, random),
  take(world, words) {
    const [from, node, third] = words;
    let left = third === undefined || third === SAME_TURN ? 1 : Number(third);
    for (const end of world.arrivals()) {
      if (end.host !== node || end.peerHost !== from || --left > 0) continue;
      world.tellMessage(end);
      wake(world, node, words);
      end.deliver();
      return true;
    }
    return false;
  },
};

/** `log a`: what a has written last gets into its log. */
export const log: StepKind = {
  name: 'log',
  weight: 5,
  offer(world, offers) {
    for (const site of world.sites.values()) if (site.isWriting) offers.push(offerAt(this, site.name));
  },
  draw: (_world, { words }, random) => withinTurn(words, random),
  take(world, words) {
    const site = world.sites.get(words[0]!);
    if (site === undefined || !site.isWriting) return false;
    wake(world, site.name, words);
    world.commit(site);
    world.tell?.(`the log of ${site.name} has what it was given`);
    return true;
  },
};

/** `timer a`: time passes until the next timer of a is due, and it runs. */
export const timer: StepKind = {
  name: 'timer',
  weight: 0.7,
  offer(world, offers) {
    let firstMs = Infinity;
    for (const { nextDueMs } of world.sites.values()) firstMs = Math.min(firstMs, nextDueMs);
    for (const { name, nextDueMs } of world.sites.values())
      if (nextDueMs !== Infinity && nextDueMs <= firstMs + TIMER_LATE_MS_MAX)
        offers.push(offerAt(this, name));
  },
  draw: (_world, { words }, random) => withinTurn(words, random),
  take(world, words) {
    const site = world.sites.get(words[0]!);
    if (site === undefined || site.nextDueMs === Infinity) return false;
    wake(world, site.name, words);
    site.clock.runTimer();
    world.tell?.(`a timer of ${site.name} runs, at ${world.time.nowMs.toFixed(1)} ms`);
    return true;
  },
};

/** `turn a`: the turn of a's event loop ends that an earlier step has left open. */
export const turn: StepKind = {
  name: 'turn',
  weight: 3,
  offer(world, offers) {
    for (const name of world.openTurns) offers.push(offerAt(this, name));
  },
  take: (world, [name]) => world.openTurns.delete(name!),
};
