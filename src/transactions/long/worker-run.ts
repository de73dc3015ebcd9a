/** One long run, on the worker: evaluates a program on a view whose states and pages come from the event loop. */

import { ByteArena } from '../../base/byte-arena.ts';
import { requireKvError } from '../../base/errors.ts';
import { WorkMeter } from '../../base/work-meter.ts';
import { isPaged } from '../../collections/collection.ts';
import type { Ask, WorkerMain } from '../../ports/worker.ts';
import type { ListingSource } from '../listings/listing.ts';
import { TransactionView, type ViewAccess } from '../view.ts';
import { GrowingAllowance } from './allowance.ts';
import { BlockingPages } from './blocking-pages.ts';
import { BlockingStates } from './blocking-states.ts';
import { writeEncoder } from './lent-values.ts';
import { plainError, type Questions, type RunReport, type RunTask } from './messages.ts';

export interface LoadedProgram {
  readonly access: ViewAccess;
  /** @returns plain data. */
  run(view: TransactionView): unknown;
}

/** @param ask reaches the program's `answer` on the event loop. */
export type ProgramLoader = (task: Pick<RunTask, 'program' | 'lent' | 'seed'>, ask: Ask) => LoadedProgram;

/** Memory is reserved ahead by this much, which saves most questions. */
const KEPT_STEP_BYTES = 256 * 1024;

export function runnerOfTasks(load: ProgramLoader): WorkerMain {
  return (task, ask) => runTask(task as RunTask, questionsOf(ask), load);
}

function questionsOf(ask: Ask): Questions {
  const asking =
    (name: keyof Questions) =>
    (...args: unknown[]) =>
      ask([name, ...args]) as never;
  return {
    block: asking('block'),
    peek: asking('peek'),
    pages: asking('pages'),
    hash: asking('hash'),
    keep: asking('keep'),
    listing: asking('listing'),
    positions: asking('positions'),
    randomPosition: asking('randomPosition'),
    program: asking('program'),
  };
}

function listingSourceOf(task: RunTask, questions: Questions, allowance: GrowingAllowance): ListingSource {
  const names = task.blocks.flat();
  return {
    find(query) {
      const listing = questions.listing(query);
      allowance.onInput(listing?.positions);
      return listing;
    },
    keys: () => names,
    positionsOf: questions.positions,
    randomPosition: questions.randomPosition,
  };
}

function runTask(task: RunTask, questions: Questions, load: ProgramLoader): RunReport {
  const allowance = new GrowingAllowance(task.steps, task.isScript);
  allowance.onInput([task.program, task.lent]);
  const states = new BlockingStates(task, questions, allowance);
  const pages = new BlockingPages(questions, allowance, task.paging);
  const { access, run } = load(task, questions.program);
  let reservedBytes = 0;
  const onKept = (bytes: number): void => {
    if (bytes <= reservedBytes) return;
    reservedBytes = bytes + Math.min(bytes, KEPT_STEP_BYTES);
    questions.keep(reservedBytes);
  };
  const { nowMs, isReadOnly, limits, enabledEvents } = task;
  const arena = new ByteArena();
  const listings = { listingSource: () => listingSourceOf(task, questions, allowance) };
  const view = new TransactionView({
    states,
    pages,
    listings,
    access,
    onKept,
    arena,
    nowMs,
    isReadOnly,
    limits,
    enabledEvents,
  });
  const meter = new WorkMeter(allowance);
  let result: unknown;
  let error: unknown;
  try {
    result = meter.measure(() => run(view));
  } catch (thrown) {
    error = requireKvError(thrown);
  }
  const guessed = [...states.guessed];
  const wanted = view.wantedListings;
  if (wanted !== undefined && states.peeked.size === 0) return { writes: [], guessed, wanted };
  const isCertain = view.limitError !== undefined && states.peeked.size === 0;
  if (!isCertain && (view.isVoid || states.peeked.size > 0))
    return { writes: [], missing: [...guessed, ...states.peeked.keys(), ...view.missing] };
  error = view.limitError ?? (meter.isExhausted ? allowance.error : error);
  if (error !== undefined) return { writes: [], guessed, error: plainError(requireKvError(error)) };
  const lent = [...task.lent];
  const encode = writeEncoder(lent);
  const writes = Array.from(view.writes, ([name, state]) => {
    const value = isPaged(state.value) ? state.value.store(pages.sourceOf(name)) : state.value;
    return encode(name, value === state.value ? state : { ...state, value });
  });
  return { writes, buffers: lent.slice(task.lent.length), guessed, result, events: view.events };
}
