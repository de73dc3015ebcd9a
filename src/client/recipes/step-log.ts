/**
 * The steps of a transaction that only a node can evaluate, in the order of their calls. To learn a step's result, the log
 * has a node preview it after the earlier writes on which it depends. No collection is transferred.
 */

import { latin1 } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Body } from '../../wire/body.ts';
import { type Preview, replyCrcOf } from '../../wire/requests/transact.ts';
import { OTHER_COMMANDS } from '../requests/command-table.ts';
import { keysOfStep, type Step, showStep } from '../requests/transaction-requests.ts';
import { knownCode } from '../transport/retry.ts';
import { generatesId, withIdOf } from './entry-ids.ts';

export interface LoggedStep {
  readonly position: number;
  step: Step;
  /** In Latin-1. */
  readonly keys: readonly string[];
  /** Every command is checked, but an operation only if the time can change its result. */
  readonly isChecked: boolean;
  /** Of a write that was awaited. The same versions can give another reply, if an expiry from an earlier step has passed. */
  replyCrc?: number | undefined;
}

type Results = ReadonlyMap<LoggedStep, Body>;

/** They can set a deadline that passes before the commit, and the key ends with its last field. */
const FIELD_DEADLINE_COMMANDS: ReadonlySet<unknown> = new Set([
  'hexpireat',
  'hpexpireat',
  'hsetex',
  'hgetex',
]);

export class StepLog {
  readonly #preview: (steps: readonly Step[]) => Promise<Preview>;
  readonly #writes = new Set<LoggedStep>();
  /** The keys whose state depends on whether an expiry from this log has passed. */
  readonly #expiring = new Set<string>();
  #length = 0;
  /** Steps that are awaited together share a preview. */
  #next: { readonly wanted: Set<LoggedStep>; readonly results: Promise<Results> } | undefined;

  constructor(preview: (steps: readonly Step[]) => Promise<Preview>) {
    this.#preview = preview;
  }

  add(step: Step, access: 'read' | 'write'): LoggedStep {
    const keys = keysOfStep(step).map((key) => latin1(key));
    const followsExpiry = keys.some((key) => this.#expiring.has(key));
    if (followsExpiry || mayExpireByCommit(step)) for (const key of keys) this.#expiring.add(key);
    const isChecked = step.op === 'command' || followsExpiry || step.if === 'GT' || step.if === 'LT';
    const logged = { position: this.#length++, step, keys, isChecked };
    if (access === 'write') this.#writes.add(logged);
    return logged;
  }

  /** For the commit. */
  writes(): Step[] {
    return [...this.#writes].map((logged) => ({ ...quietly(logged), replyCrc: logged.replyCrc }));
  }

  /** @throws KvError if any step of its preview fails. */
  async resultOf(logged: LoggedStep): Promise<Body> {
    this.#next ??= { wanted: new Set(), results: Promise.resolve().then(() => this.#previewNext()) };
    this.#next.wanted.add(logged);
    const result = (await this.#next.results).get(logged)!;
    if (logged.isChecked && this.#writes.has(logged)) logged.replyCrc = replyCrcOf(result);
    return result;
  }

  #previewNext(): Promise<Results> {
    const { wanted } = this.#next!;
    this.#next = undefined;
    return this.#resultsOf(wanted);
  }

  async #resultsOf(wanted: ReadonlySet<LoggedStep>): Promise<Results> {
    const needed = this.#withDependencies(wanted);
    const unfixed = new Set(needed.filter(({ step }) => generatesId(step)));
    const { results, error } = await this.#preview(
      needed.map((each) => (wanted.has(each) || unfixed.has(each) ? each.step : quietly(each))),
    );
    // A concurrent preview has fixed other ids.
    if ([...unfixed].some(({ step }) => !generatesId(step))) return this.#resultsOf(wanted);
    if (error !== undefined)
      throw definite(
        knownCode(error[0]),
        `${error[1]} [${showStep(needed[results.length]!.step)} in the transaction]`,
      );
    const byStep = new Map(needed.map((each, i) => [each, results[i]!]));
    for (const each of unfixed) each.step = withIdOf(each.step, byStep.get(each)!);
    return byStep;
  }

  /** A step depends on the earlier writes that share a key with it, and so on. */
  #withDependencies(wanted: ReadonlySet<LoggedStep>): LoggedStep[] {
    const latestFirst = [...new Set([...this.#writes, ...wanted])].sort((a, b) => b.position - a.position);
    const keys = new Set<string>();
    const needed: LoggedStep[] = [];
    for (const each of latestFirst) {
      if (!wanted.has(each) && !each.keys.some((key) => keys.has(key))) continue;
      needed.push(each);
      for (const key of each.keys) keys.add(key);
    }
    return needed.reverse();
  }
}

/** A TTL counts from the arrival of the commit, which may then wait for locks. */
function mayExpireByCommit({ expiry, ttl, command }: Step): boolean {
  // Only a node parses the options of a command such as SET or GETEX.
  if (FIELD_DEADLINE_COMMANDS.has(command) || OTHER_COMMANDS.has(command!)) return true;
  return expiry !== undefined || (typeof ttl === 'number' && ttl <= REQUEST_TIMEOUT_MS_MAX);
}

function quietly({ step }: LoggedStep): Step {
  return { ...step, quiet: true };
}
