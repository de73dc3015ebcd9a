/**
 * Runs the EVALs of a round (`rounds.ts`) in the order of their arrival. A script can leave its key's queue for many reasons, so only
 * one transaction of a round runs at a time. The scripts that arrive meanwhile share the next one. If that definitely fails, as it does
 * for a script that is long or is stopped, they run one by one.
 */
import { KvError } from '../../base/errors.ts';
import { ReplyError } from '../redis/errors.ts';
import type { NativeCall } from './call.ts';
import { type EvalReply, type EvalRequest, evaluate, evaluateTogether } from './eval.ts';
import { PlaceInRound, type Rounds } from './rounds.ts';

/** The run of that many short scripts is still short enough for the event loop. */
const TOGETHER_MAX = 32;

interface Waiting {
  readonly call: NativeCall;
  readonly request: EvalRequest;
  readonly place: PlaceInRound;
  /** Monotonic. */
  readonly arrivedMs: number;
  readonly resolve: (reply: EvalReply) => void;
  readonly reject: (error: unknown) => void;
}

/** Those of one connection. */
export class ScriptLines {
  readonly #rounds: Rounds;
  /** By round, the scripts that wait for the running transaction. */
  readonly #lines = new Map<number, Waiting[]>();

  constructor(rounds: Rounds) {
    this.#rounds = rounds;
  }

  run(call: NativeCall, request: EvalRequest): Promise<EvalReply> {
    const { round } = request;
    if (round === undefined) return evaluate(call, request);
    return new Promise((resolve, reject) => {
      const place = new PlaceInRound(this.#rounds, round);
      const waiting = { call, request, place, arrivedMs: call.host.clock.monotonicMs(), resolve, reject };
      const line = this.#lines.get(round[0]);
      if (line !== undefined) line.push(waiting);
      else this.#drain(round[0], [waiting]).catch(call.store.faults.onFault);
    });
  }

  async #drain(round: number, line: Waiting[]): Promise<void> {
    this.#lines.set(round, line);
    while (line.length > 0) {
      const group = line.splice(0, TOGETHER_MAX).filter(takeTurn);
      if (group.length > 1 && (await runTogether(group))) continue;
      for (const waiting of group) if (takeTurn(waiting)) await runAlone(waiting);
    }
    this.#lines.delete(round);
  }
}

/** Skips a script that is behind a failed one, or whose budget has run out. Its client may have extended the deadline. */
function takeTurn(waiting: Waiting): boolean {
  if (waiting.place.takeTurn() && leftMs(waiting) > 0) return true;
  waiting.place.onFailed();
  waiting.resolve({ skipped: true });
  return false;
}

/** @returns false if none has taken effect or been answered. */
async function runTogether(group: readonly Waiting[]): Promise<boolean> {
  const requests = group.map(withBudgetLeft);
  try {
    const outcomes = await evaluateTogether(group[0]!.call, requests);
    if (outcomes === undefined) return false;
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome instanceof KvError) fail(group[i]!, outcome);
      else group[i]!.resolve({ ...outcome, ordered: true });
    }
  } catch (error) {
    if (error instanceof ReplyError || (error instanceof KvError && error.definite)) return false;
    for (const waiting of group) fail(waiting, error);
  }
  return true;
}

async function runAlone(waiting: Waiting): Promise<void> {
  try {
    const reply = await evaluate(waiting.call, withBudgetLeft(waiting));
    if (reply.missing === true) waiting.place.onFailed();
    waiting.resolve({ ...reply, ordered: true });
  } catch (error) {
    fail(waiting, error);
  }
}

function fail({ place, reject }: Waiting, error: unknown): void {
  place.onError(error);
  reject(error);
}

function leftMs({ call, request, arrivedMs }: Waiting): number {
  return arrivedMs + (request.budget || Number.POSITIVE_INFINITY) - call.host.clock.monotonicMs();
}

function withBudgetLeft(waiting: Waiting): EvalRequest {
  const { request } = waiting;
  return request.budget ? { ...request, budget: Math.max(1, Math.floor(leftMs(waiting))) } : request;
}
