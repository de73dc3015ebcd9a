/**
 * Checks that the nodes take each step of a transaction only once they know what it rests on (`src/docs/transactions.md`). A step that comes
 * too early usually does no harm, so the histories would show it only after a rare race.
 *
 * It watches the calls of `Steps`, so it finds an early step even if the replicas happen to get the records in order. What a step stores
 * is left to `protocol/transaction-record-checks.ts`, which only some runs have.
 */
import { latin1 } from '../../../src/base/bytes.ts';
import { KvError } from '../../../src/base/errors.ts';
import type { TransactionId } from '../../../src/transactions/protocol/intent.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import {
  recordKeyOf,
  type TransactionRecord,
} from '../../../src/transactions/protocol/transaction-record.ts';
import type { AuditedNode, Blame } from './audited-node.ts';

type StepName =
  | 'begin'
  | 'lock'
  | 'isLocked'
  | 'commit'
  | 'storeCommit'
  | 'readRecord'
  | 'abort'
  | 'release'
  | 'deleteRecord';

/** What the caller of a step has learned. */
interface Listener<Name extends StepName> {
  onDone?(result: Awaited<ReturnType<Steps[Name]>>): void;
  onFailed?(isDefinite: boolean): void;
}

/** What any node has learned of one transaction. */
class Known {
  /** Set once its Begin is acknowledged. */
  coordinator: AuditedNode | undefined;
  hasBegun = false;
  /** Of each key. `sent` also stands for an unknown outcome. */
  readonly keys = new Map<string, 'sent' | 'locked' | 'validated' | 'released'>();
  /** The keys that its commit is to write. */
  intended: readonly string[] = [];
  /** The same, while the commit may have taken effect. */
  written = new Set<string>();
  /** A `missing` record may have been either. */
  readonly outcomes = new Set<'committed' | 'aborted' | 'missing'>();
}

export class TransactionCallChecks {
  readonly #blame: Blame;
  readonly #byId = new Map<string, Known>();
  readonly #lastInLane = new Map<string, Known>();

  constructor(blame: Blame) {
    this.#blame = blame;
  }

  watch(node: AuditedNode): void {
    const { steps } = node.parts.transactions;
    const blame = (text: string) => this.#blame('transaction', `${node.name} ${text}`);
    const requireReleased = ({ outcomes, written, keys }: Known): void => {
      const held = outcomes.has('committed')
        ? [...written].find((name) => keys.get(name) !== 'released')
        : undefined;
      if (held !== undefined)
        blame(`gives up a committed record before the release of ${JSON.stringify(held)}`);
    };
    const learn = ({ outcomes }: Known, state: TransactionRecord['state'] | undefined): void => {
      if (state !== 'pending') outcomes.add(state ?? 'missing');
      if (outcomes.has('committed') && outcomes.has('aborted'))
        blame('finds a transaction both committed and aborted');
    };

    before(steps, 'begin', (id) => {
      const [known, lane] = [this.#known(id), latin1(recordKeyOf(id))];
      if (known.hasBegun) blame('repeats a Begin');
      known.hasBegun = true;
      requireReleased(this.#lastInLane.get(lane) ?? known);
      this.#lastInLane.set(lane, known);
      return {
        onDone() {
          known.coordinator = node;
        },
      };
    });
    before(steps, 'lock', (key, { id }) => {
      const [{ coordinator, keys }, name] = [this.#known(id), latin1(key)];
      if (coordinator === undefined) blame(`locks ${JSON.stringify(name)} before its Begin is acknowledged`);
      if (keys.get(name) === 'sent')
        blame(`repeats the Lock of ${JSON.stringify(name)}, whose outcome is unknown`);
      keys.set(name, 'sent');
      return {
        onDone: ({ kind }) => (kind === 'locked' ? keys.set(name, 'locked') : keys.delete(name)),
        onFailed: (isDefinite) => isDefinite && keys.delete(name),
      };
    });
    before(steps, 'isLocked', (key, id) => {
      const [{ keys }, name] = [this.#known(id), latin1(key)];
      const wasLocked = keys.get(name) === 'locked';
      return {
        onDone: (isHeld) => isHeld && wasLocked && keys.get(name) === 'locked' && keys.set(name, 'validated'),
      };
    });
    before(steps, 'commit', (id, writes) => {
      const known = this.#known(id);
      known.intended = [...writes.keys()];
      const unchecked = known.intended.find(
        (name) => !['validated', 'released'].includes(known.keys.get(name) ?? ''),
      );
      if (unchecked !== undefined) blame(`commits ${JSON.stringify(unchecked)} without a validated lock`);
      return {};
    });
    // A paged record is uploaded before this step, and some of its keys may be released before `commit` returns.
    before(steps, 'storeCommit', (id) => {
      const known = this.#known(id);
      known.written = new Set(known.intended);
      return {
        onDone: (isCommitted) => learn(known, isCommitted ? 'committed' : undefined),
        onFailed: (isDefinite) => isDefinite && known.written.clear(),
      };
    });
    for (const step of ['readRecord', 'abort'] as const)
      before(steps, step, (id) => ({ onDone: (record) => learn(this.#known(id), record?.state) }));
    before(steps, 'release', (key, id, writes) => {
      const [{ coordinator, outcomes, written, keys }, name] = [this.#known(id), latin1(key)];
      const needsOutcome = coordinator !== node || written.has(name);
      if (writes.has(name) ? !outcomes.has('committed') : needsOutcome && outcomes.size === 0)
        blame(`releases ${JSON.stringify(name)} before it knows the outcome of its transaction`);
      return { onDone: () => keys.get(name) !== 'sent' && keys.set(name, 'released') };
    });
    before(steps, 'deleteRecord', (id) => {
      requireReleased(this.#known(id));
      return {};
    });
  }

  #known(id: TransactionId): Known {
    return this.#byId.getOrInsertComputed(latin1(id), () => new Known());
  }
}

/** The caller gets the step's own promise, so the order of events stays. Mishaps replace the prototype's methods later. */
function before<Name extends StepName>(
  steps: Steps,
  name: Name,
  onCall: (...args: Parameters<Steps[Name]>) => Listener<Name>,
): void {
  const watched = (...args: Parameters<Steps[Name]>): Promise<never> => {
    const listener = onCall(...args);
    const running: Promise<never> = Reflect.apply(Steps.prototype[name], steps, args);
    running.then(listener.onDone, (error) => listener.onFailed?.(error instanceof KvError && error.definite));
    return running;
  };
  Object.assign(steps, { [name]: watched });
}
