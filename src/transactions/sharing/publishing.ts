/**
 * Sends the messages of an attempt's runs, after those of all earlier attempts on the same keys. `src/docs/notify.md` explains each rule.
 * An attempt has a *publishing turn* for the keys from before its validation until the subscribers' nodes have confirmed the messages.
 */
import { CLAIMED_KEYS_MAX } from '../../base/limits.ts';
import { within } from '../../ports/pause.ts';
import type { Contention } from '../contention/contention.ts';
import { Precedence } from '../contention/precedence.ts';
import type { Deadline } from '../deadline.ts';
import { publishes, type Run } from '../run-end.ts';
import type { Participant } from './participant.ts';

/** The turn ends this long after the commit, even if the messages are still queued. `cli/docs/pubsub.md` states this time. */
const DELIVERY_MS_MAX = 1500;

type Runs = ReadonlyMap<Participant, Run>;

export class Publishing {
  readonly #contention: Contention;
  readonly #turn: Precedence;
  readonly #keys: readonly Uint8Array[];
  readonly #runs: Runs;

  /** @returns undefined if no run publishes. */
  static of(runs: Runs, contention: Contention, deadline: Deadline): Publishing | undefined {
    let keys: Map<string, Uint8Array> | undefined;
    for (const [{ job }, run] of runs) {
      if (!publishes(run)) continue;
      keys ??= new Map();
      for (const [name, key] of job.keys) keys.set(name, key);
    }
    return keys && new Publishing(runs, [...keys.values()], contention, deadline);
  }

  private constructor(runs: Runs, keys: readonly Uint8Array[], contention: Contention, deadline: Deadline) {
    this.#contention = contention;
    this.#turn = new Precedence(contention, deadline);
    this.#keys = keys;
    this.#runs = runs;
  }

  /** If not, the intents must stay until the messages are delivered. */
  get coversAllKeys(): boolean {
    return this.#keys.length <= CLAIMED_KEYS_MAX;
  }

  /** Whether no other request may resolve the intents before the messages are delivered. */
  get precedesWrites(): boolean {
    return this.#runs
      .values()
      .some((run) => run.kind === 'finished' && run.publication?.precedesWrites === true);
  }

  /** Too many keys take their turns in parts, and keep only the last. Keeping one while waiting for another could deadlock. @throws KvError */
  async takeTurn(): Promise<void> {
    for (let end = this.#keys.length; end > 0; end -= CLAIMED_KEYS_MAX)
      await this.#turn.takePublishingTurn(this.#keys.slice(Math.max(0, end - CLAIMED_KEYS_MAX), end));
  }

  /** Call it after the commit. It also publishes the events of all runs, so that they keep their order. Never rejects. */
  async send(): Promise<void> {
    const deliveries = Array.from(
      this.#runs,
      ([{ job }, run]) => run.kind === 'finished' && job.publish(run),
    );
    await within(this.#contention.clock, DELIVERY_MS_MAX, Promise.all(deliveries));
    this.end();
  }

  end(): void {
    this.#turn.end();
  }
}
