/** The steps that only explorations of transactions take. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { drawRedisForm, type RedisForm } from '../../support/redis-program.ts';
import {
  drawKeys,
  drawTransfer,
  drawUpdate,
  type Instruction,
  type Program,
  snapshotOf,
} from '../../support/transaction-program.ts';
import { ACCOUNTS, startTransaction } from '../explored-transactions.ts';
import type { World } from '../world.ts';
import { offerAt, type StepKind } from './step-kind.ts';

/** Redis commands and transactions that chance has in flight at once. */
const IN_FLIGHT_MAX = 4;
const ADVANCE_STEPS_MAX = 12;

/** `transact a multi get:k1 append:k2:+v7;`: a Redis client runs this program through a, in the form `multi`. */
const transact: StepKind = {
  name: 'transact',
  weight: 2,
  offer(world, offers) {
    if (world.options.hasTransactions && world.redis.waiting.size < IN_FLIGHT_MAX)
      offers.push(offerAt(this, '', []));
  },
  draw(world, _offer, random) {
    const names = [...world.sites.keys()];
    const program = drawProgram(world, random);
    return [names[random.below(names.length)]!, drawRedisForm(program, random), ...wordsOf(program)];
  },
  take: (world, [where, form, ...words]) =>
    startTransaction(world, world.site(where!), form as RedisForm, words.map(instructionOf)),
};

/** `advance 5`: five steps of a healthy network. A transaction takes so many messages that chance alone would finish few. */
const advance: StepKind = {
  name: 'advance',
  weight: 1,
  offer(world, offers) {
    if (world.options.hasTransactions) offers.push(offerAt(this, '', []));
  },
  draw: (_world, _offer, random) => [String(1 + random.below(ADVANCE_STEPS_MAX))],
  async take(world, [steps]) {
    let left = Number(steps);
    await world.advance(() => left-- === 0);
    return true;
  },
};

/** `finish 200`: time passes until the newest transaction has returned, for 200 ms at most. Only plots take this step. */
const finish: StepKind = {
  name: 'finish',
  weight: 0,
  offer() {},
  take(world, [ms]) {
    const newest = world.histories.transactions.at(-1);
    return world.pass(Number(ms), () => newest?.returnedAt !== Infinity);
  },
};

export const TRANSACTION_STEPS: readonly StepKind[] = [transact, advance, finish];

function drawProgram(world: World, random: SeededRandom): Program {
  const { hasPages } = world.options;
  // Single commands take the place of the plain requests.
  if (hasPages && random.below(2) === 0) return drawUpdate(world.keys, world.newValue(), random).slice(-1);
  const isBank = !hasPages && random.below(3) === 0;
  const keys = isBank ? ACCOUNTS : world.keys;
  if (random.below(3) === 0) return snapshotOf(drawKeys(keys, random));
  return isBank ? drawTransfer(keys, random) : drawUpdate(keys, world.newValue(), random);
}

export function transactStep(at: string, form: RedisForm, program: Program): string {
  return [transact.name, at, form, ...wordsOf(program)].join(' ');
}

function wordsOf(program: Program): string[] {
  return program.map(({ kind, key, ...args }) => [kind, key, ...Object.values(args)].join(':'));
}

function instructionOf(word: string): Instruction {
  const [kind, key, value, ttlMs] = word.split(':') as [Instruction['kind'], string, string, string?];
  if (kind === 'increment') return { kind, key, by: Number(value) };
  if (kind === 'set') return { kind, key, value, ...(ttlMs === undefined ? {} : { ttlMs: Number(ttlMs) }) };
  return kind === 'append' ? { kind, key, value } : { kind, key };
}
