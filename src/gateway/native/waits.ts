/** The BLOCK requests of one native connection. They do not count as in flight, because no number of them may pause it. */
import { definite, type KvError } from '../../base/errors.ts';
import type { Blocked } from '../../features/notify/blocking/waiter.ts';
import type { Body } from '../../wire/body.ts';

const UNBLOCKED = definite('ABORTED', 'the client ended the wait');

export class NativeWaits {
  readonly #byId = new Map<number, Blocked>();

  get count(): number {
    return this.#byId.size;
  }

  /** Call {@link remove} after the reply. @returns undefined if `block` does. @throws KvError */
  add(id: number, block: () => Blocked | undefined): Promise<Body> | undefined {
    if (this.#byId.has(id)) throw definite('BAD_REQUEST', 'another wait has this request id');
    const blocked = block();
    if (blocked !== undefined) this.#byId.set(id, blocked);
    return blocked?.reply.then((reply) => ({ reply }));
  }

  remove(id: number): void {
    this.#byId.delete(id);
  }

  unblock(id: number): void {
    this.#byId.get(id)?.cancel(UNBLOCKED);
  }

  endAll(reason: 'gone' | KvError): void {
    for (const blocked of this.#byId.values()) blocked.cancel(reason);
  }
}
