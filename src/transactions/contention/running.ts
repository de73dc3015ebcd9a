/** The attempts that this node coordinates, and the wait for an attempt's end on any member. */
import { latin1 } from '../../base/bytes.js';
import type { Clock } from '../../ports/clock.js';
import { within } from '../../ports/pause.js';
import type { ReplyOf } from '../../wire/peer-rpc.js';
import type { TransactionId } from '../intent.js';
import type { Holder } from '../steps.js';
import { type Members, POLL_MS } from './members.js';
import type { CONTEND } from './rpcs.js';

export class Running {
  readonly #clock: Clock;
  readonly #members: Members;
  readonly #isReserved: (id: TransactionId) => boolean;
  /** By id. Each resolves when the attempt has cleaned up. */
  readonly #own = new Map<string, Promise<unknown>>();
  readonly #awaited = new Map<string, Promise<boolean>>();

  /** @param isReserved whether the id waits for a future attempt. Its record is not abandoned. */
  constructor(clock: Clock, members: Members, isReserved: (id: TransactionId) => boolean) {
    this.#isReserved = isReserved;
    this.#clock = clock;
    this.#members = members;
  }

  /** Resolves when the present attempts have ended. */
  get allEnded(): Promise<unknown> | undefined {
    return this.#own.size === 0 ? undefined : Promise.all(this.#own.values());
  }

  /** @param ended never rejects. */
  add(id: TransactionId, ended: Promise<unknown>): void {
    const name = latin1(id);
    this.#own.set(
      name,
      ended.then(() => this.#own.delete(name)),
    );
  }

  /** @returns true once the attempt has ended; false if its coordinator does not know it, or does not answer. */
  awaitEnd({ id, coordinator }: Holder): Promise<boolean> {
    const name = latin1(id);
    if (coordinator === this.#members.ownName)
      return this.#own.get(name)?.then(() => true) ?? Promise.resolve(false);
    let awaited = this.#awaited.get(name);
    if (awaited === undefined) {
      awaited = this.#poll(id, coordinator).finally(() => this.#awaited.delete(name));
      this.#awaited.set(name, awaited);
    }
    return awaited;
  }

  /** Whether some member says that it runs the attempt. A transaction record does not name its coordinator. */
  async isRunningAnywhere(id: TransactionId): Promise<boolean> {
    if (this.#own.has(latin1(id)) || this.#isReserved(id)) return true;
    const members = this.#members;
    const replies = await Promise.all(members.live.map((peer) => members.ask(peer, { step: 'await', id })));
    return replies.some((reply) => reply?.state === 'running');
  }

  async onAwait(id: TransactionId): Promise<ReplyOf<typeof CONTEND>> {
    const ended = this.#own.get(latin1(id))?.then(() => true);
    if (ended === undefined) return { state: this.#isReserved(id) ? 'running' : 'unknown' };
    return { state: (await within(this.#clock, POLL_MS, ended)) ? 'ended' : 'running' };
  }

  async #poll(id: TransactionId, coordinator: string): Promise<boolean> {
    for (;;) {
      const peer = this.#members.named(coordinator);
      const reply = peer && (await this.#members.ask(peer, { step: 'await', id }));
      if (reply?.state !== 'running') return reply?.state === 'ended';
    }
  }
}
