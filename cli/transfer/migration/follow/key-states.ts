/** What a following run knows of the keys. It outlasts a connection. */
import { formatCount } from '../../../../src/base/quantity.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import { isFailure, KeyBusy, type KeyProblem, type Problem, STRICT_STOP } from '../findings.ts';
import { mayPass } from '../key-refused.ts';
import { idOf, type StoreKey } from '../store.ts';
import { Backlog } from './backlog.ts';
import type { Streams } from './group-watch.ts';
import { Ledger } from './ledger.ts';
import type { Update } from './mirror.ts';
import { RunStopped } from './run-stopped.ts';

interface OpenProblem {
  readonly key: StoreKey;
  readonly problem: Problem;
  /** The cut-over waits for it. */
  readonly mayPass?: boolean;
}

const RETRY_DELAY_MS = 5000;
/** Each takes memory, and no such run can succeed. */
const PROBLEMS_MAX = 1_000_000;

export class KeyStates {
  readonly ledger = new Ledger();
  readonly backlog: Backlog;
  readonly streams: Streams = new Map();
  /** The keys on which the sides do not agree, and will not without a change or a retry. */
  readonly problems = new Map<string, OpenProblem>();
  /** The keys that have been written in the target, and not yet read back. */
  readonly unconfirmed = new Map<string, StoreKey>();
  readonly #isStrict: boolean;

  constructor(clock: Clock, { strict }: { readonly strict: boolean }) {
    this.backlog = new Backlog(clock);
    this.#isStrict = strict;
  }

  onUpdate(key: StoreKey, { state, needsConfirmation }: Update): void {
    const id = idOf(key);
    this.problems.delete(id);
    this.backlog.setSize(key, state?.bytes ?? 0);
    if (state?.groupsDigest === undefined) this.streams.delete(id);
    else this.streams.set(id, { key, groupsDigest: state.groupsDigest });
    if (needsConfirmation) this.unconfirmed.set(id, key);
  }

  /** @throws RunStopped */
  onProblem(key: StoreKey, problem: KeyProblem): void {
    const { reason, message } = problem;
    if (problem instanceof KeyBusy) {
      this.backlog.setSize(key, problem.bytes);
      return this.backlog.add(key);
    }
    this.problems.set(idOf(key), { key, problem: { reason, message }, mayPass: mayPass(problem) });
    // A refused key is tried again too, because no feed reports a change of permissions.
    if (isFailure(reason)) this.backlog.add(key, RETRY_DELAY_MS);
    if (this.#isStrict) throw new RunStopped(STRICT_STOP);
    if (this.problems.size > PROBLEMS_MAX)
      throw new RunStopped(`over ${formatCount(PROBLEMS_MAX)} keys have a problem`);
  }
}
