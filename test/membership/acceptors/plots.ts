/**
 * Scripted openings that random runs would rarely reach. In each, a, b, c and d are members, and all but d are
 * acceptors.
 */
import { type AcceptorWorld, concerns } from './acceptor-world.ts';
import type { Machine } from './machine.ts';

export type Plot = (world: AcceptorWorld) => Promise<void>;

const CHANGE = { change: 'throttle', bytesPerSecond: 5000 };
const OTHER_CHANGE = { change: 'throttle', bytesPerSecond: 6000 };
const LEAVE_STEPS_MAX = 10;

/** b accepts a change of a's, and crashes before that is in its log; c, who has not heard of it, asks b for another one. */
export const acceptedAndForgotten: Plot = async (world) => {
  const [a, b, c] = world.machines as [Machine, Machine, Machine];
  void a.change(CHANGE);
  // Its promise comes into the log.
  await world.pass((step) => !concerns(step, 'c') && step !== 'message b a');
  await world.pass((step) => !concerns(step, 'c') && step !== 'log b');
  world.crash(b);
  b.start();
  void c.change(OTHER_CHANGE);
  await world.pass((step) => !concerns(step, 'a'));
};

/** a and b decide on a change, tell d, and are lost for good before c hears of it; c is asked to do without them. */
export const decidedByTheLost: Plot = async (world) => {
  const [a, b, c] = world.machines as [Machine, Machine, Machine];
  void a.change(CHANGE);
  await world.pass((step) => !concerns(step, 'c'));
  for (const lost of [a, b]) world.loseDisk(lost);
  void c.change({ change: 'remove', names: [a.name, b.name], acceptLoss: true, force: true });
  await world.pass(() => true);
};

/** a and b decide on a change, and b loses its disk before c hears of it; c asks the b of now for another one. */
export const decidedAndForgotten: Plot = async (world) => {
  const [a, b, c] = world.machines as [Machine, Machine, Machine];
  void a.change(CHANGE);
  await world.pass((step) => !concerns(step, 'c'));
  world.loseDisk(b);
  b.start();
  void c.change(OTHER_CHANGE);
  await world.pass((step) => !concerns(step, 'a'));
};

/** a and b are cut off from c and d, and each side is asked for a change. At most one side may decide. */
export const askedOnBothSides: Plot = async (world) => {
  const [a, , c] = world.machines as [Machine, Machine, Machine];
  void a.change(CHANGE);
  void c.change(OTHER_CHANGE);
  const isOn = (step: string, ...side: string[]): boolean => side.some((name) => concerns(step, name));
  await world.pass((step) => isOn(step, 'a', 'b') !== isOn(step, 'c', 'd'));
};

/** Only a accepts its change. Then b and c decide on another, which only c learns, and a tries again with b. */
export const acceptedOnBothSides: Plot = async (world) => {
  const [a, b, c, d] = world.machines as [Machine, Machine, Machine, Machine];
  void a.change(CHANGE);
  await world.pass((step) => !concerns(step, 'c') && step !== 'message b a');
  await world.pass((step) => !concerns(step, 'c') && step !== 'message a b');
  for (const other of [b, c]) world.lose(a, other);
  void c.change(OTHER_CHANGE);
  await world.pass((step) => !concerns(step, 'a') && c.config!.epoch === 1);
  for (const other of [a, b, d]) world.lose(c, other);
  await world.pass((step) => !concerns(step, 'c'));
};

/** The newest member leaves, and another machine joins. */
export const newestReplaced: Plot = async (world) => {
  const [a, d, e] = ['a', 'd', 'e'].map((name) => world.machine(name)) as [Machine, Machine, Machine];
  void a.change({ change: 'leave', name: d.name, force: true });
  for (let i = 0; i < LEAVE_STEPS_MAX && d.isIn(a.config); i++) {
    await world.pass(() => true);
    a.onward();
  }
  e.start();
  e.join(a).catch(() => {});
  await world.pass(() => true);
};

export const PLOTS: readonly Plot[] = [
  acceptedAndForgotten,
  decidedByTheLost,
  decidedAndForgotten,
  acceptedOnBothSides,
  newestReplaced,
];
