/**
 * What client libraries do, and when their attempts and the replies arrive. An attempt or a reply is named by its position among those
 * that wait: 0 is the oldest, -1 the newest.
 */
import { pickWeighted } from '../../simulation/weighted.ts';
import { LIBRARY_OPERATIONS } from '../library/operations.ts';
import type { Attempt } from '../library/proxy.ts';
import type { World } from '../world.ts';
import { type Offer, offerAt, type StepKind } from './step-kind.ts';

/** The libraries that chance uses. Plots may name more. */
const LIBRARIES = ['x', 'y'];
/** Operations of one library that chance has in flight at once. */
const IN_FLIGHT_MAX = 3;
/** One attempt of so many is slow: chance leaves it where it is for hundreds of steps. */
const SLOW_IN = 3;
/** Long enough for the library to find one node silent, and to connect to another. */
const RETRY_MS_MAX = 1200;
/** Longer than the library pauses after its first failures, and too short for it to find a node silent. */
const PAUSE_MS_MAX = 150;
const COMPLETE_ROUNDS_MAX = 4;

/** `call x k0 append v7`: library x starts an operation. It sends the first attempt, which waits until it is delivered. */
export const call: StepKind = {
  name: 'call',
  weight: 1,
  offer({ options, libraries }, offers) {
    if (!options.isAtomic) return;
    for (const name of LIBRARIES)
      if ((libraries.byName.get(name)?.inFlight ?? 0) < IN_FLIGHT_MAX) offers.push(offerAt(this, '', [name]));
  },
  draw(world, { words }, random) {
    const key = world.keys[random.below(world.keys.length)]!;
    return [...words, key, pickWeighted(LIBRARY_OPERATIONS, random).name, world.newValue()];
  },
  take(world, [name, key, operation, value]) {
    world.libraries.call(name!, key!, operation!, value!);
    return true;
  },
};

function offerAttempts(kind: StepKind, world: World, offers: Offer[], isSlow: boolean): void {
  const isSlowOne = ({ number }: Attempt): boolean => (number + world.options.seed) % SLOW_IN === 0;
  for (const [name, { proxy }] of world.libraries.byName)
    for (const [i, each] of proxy.attempts.entries())
      if (isSlowOne(each) === isSlow) offers.push(offerAt(kind, '', [name, String(i)]));
}

/** `attempt x 0 b`: the oldest waiting attempt of x arrives at b. */
export const attempt: StepKind = {
  name: 'attempt',
  weight: 4,
  offer(world, offers) {
    offerAttempts(this, world, offers, false);
  },
  draw({ sites }, { words }, random) {
    const names = [...sites.keys()];
    return [...words, names[random.below(names.length)]!];
  },
  take(world, [name, position, node]) {
    const waiting = world.libraries.byName.get(name!)?.proxy.attempts.at(Number(position));
    return waiting !== undefined && world.libraries.deliver(name!, waiting, world.site(node!));
  },
};

/** `late x 0 b`: the same for slow attempts, which chance seldom delivers. */
export const late: StepKind = {
  ...attempt,
  name: 'late',
  weight: 0.1,
  offer(world, offers) {
    offerAttempts(this, world, offers, true);
  },
};

/** `reply x 0`: the oldest waiting reply arrives at x. */
export const reply: StepKind = {
  name: 'reply',
  weight: 2,
  offer(world, offers) {
    for (const [name, { proxy }] of world.libraries.byName)
      for (const i of proxy.replies.keys()) offers.push(offerAt(this, '', [name, String(i)]));
  },
  take(world, [name, position]) {
    const waiting = world.libraries.byName.get(name!)?.proxy.replies.at(Number(position));
    if (waiting !== undefined) world.libraries.answer(name!, waiting);
    return waiting !== undefined;
  },
};

/**
 * `retry x reset`: the connections on which x waits are reset; `retry x wait`: they are not. Then time passes until x sends another attempt,
 * while messages of requests stay where they are.
 */
export const retry: StepKind = {
  name: 'retry',
  weight: 0.4,
  offer(world, offers) {
    for (const [name, { inFlight }] of world.libraries.byName)
      if (inFlight > 0) offers.push(offerAt(this, '', [name]));
  },
  draw: (_world, { words }, random) => [...words, random.below(4) === 0 ? 'wait' : 'reset'],
  async take(world, [name, how]) {
    const library = world.libraries.byName.get(name!);
    if (library === undefined || library.inFlight === 0) return false;
    const { proxy } = library;
    const { sent } = proxy;
    world.tell?.(how === 'reset' ? `the connections of library ${name} are reset` : `library ${name} waits`);
    if (how === 'reset') proxy.resetBusyLines();
    await world.breathe();
    await world.pass(RETRY_MS_MAX, () => proxy.sent > sent || library.inFlight === 0, 'background');
    return true;
  },
};

/**
 * `complete x b`, for plots: the latest attempt of x runs at b and its reply arrives, and so on with the attempts that follow from that, until
 * an operation returns. Earlier attempts stay where they are.
 */
export const complete: StepKind = {
  name: 'complete',
  weight: 0,
  offer() {},
  async take(world, [name, node]) {
    const library = world.libraries.byName.get(name!);
    if (library === undefined || library.inFlight === 0) return false;
    const { proxy, inFlight } = library;
    for (let round = 0; round < COMPLETE_ROUNDS_MAX && library.inFlight === inFlight; round++) {
      const latest = proxy.sent;
      const waiting = proxy.attempts.find(({ number }) => number === latest);
      if (waiting !== undefined) world.libraries.deliver(name!, waiting, world.site(node!));
      const answer = () => proxy.replies.find(({ attempt }) => attempt.number === latest);
      await world.breathe();
      if (await world.pass(PAUSE_MS_MAX, () => answer() !== undefined))
        world.libraries.answer(name!, answer()!);
      await world.breathe();
      await world.pass(PAUSE_MS_MAX, () => proxy.sent > latest || library.inFlight < inFlight);
    }
    return true;
  },
};
