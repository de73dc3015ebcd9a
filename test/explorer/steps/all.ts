/** Every kind of step. To explore something new, add it here. */
import type { World } from '../world.ts';
import { change, join, onward } from './changes.ts';
import { redis, request, scan } from './clients.ts';
import { log, message, timer, turn } from './course.ts';
import { hold, pass, release, stall, wake } from './delays.ts';
import { bury, crash, damage, disk, fail, harm, mend, power, start, unearth } from './failures.ts';
import { attempt, call, complete, late, reply, retry } from './library.ts';
import type { StepKind } from './step-kind.ts';
import { point, until } from './stories.ts';
import { TRANSACTION_STEPS } from './transactions.ts';

export const STEPS: readonly StepKind[] = [
  message,
  log,
  timer,
  turn,
  request,
  scan,
  redis,
  ...TRANSACTION_STEPS,
  call,
  attempt,
  late,
  reply,
  retry,
  complete,
  hold,
  release,
  stall,
  wake,
  pass,
  crash,
  power,
  disk,
  damage,
  harm,
  fail,
  mend,
  start,
  join,
  change,
  onward,
  bury,
  unearth,
  until,
  point,
];

const BY_NAME = new Map(STEPS.map((kind) => [kind.name, kind]));

/** Takes a step that is written down. @returns false when it cannot be done now. */
export function takeStep(world: World, step: string): boolean | Promise<boolean> {
  const [name, ...words] = step.split(' ');
  const kind = BY_NAME.get(name!);
  if (kind === undefined) throw new Error(`no step is called ${name}`);
  return kind.take(world, words);
}
