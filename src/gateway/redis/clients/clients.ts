/** The registry of a node's Redis connections, for CLIENT LIST, CLIENT KILL and INFO. */
import type { Principal } from '../../../service/access/principal.ts';
import type { Client } from './client.ts';

/** Cluster-wide ids start above any that a node counts up to from 1, and stay exact in a double. */
const CLUSTER_IDS_FROM = 2 ** 52;

export class Clients {
  /** Whether CLIENT LIST covers all nodes, and the ids are unique among them. */
  readonly isClusterWide: boolean;
  readonly #byId = new Map<number, Client>();
  #lastId = 0;
  /** Connections accepted since startup or {@link resetCounts}. */
  received = 0;

  /** Bytes sent to closed connections, minus the total at the last reset. */
  #sentBytes = 0;

  /**
   * @param run the random hex id of the node's run, which makes it cluster-wide: ids start at one of 2^51 numbers, so that they match none of
   *   another node or an earlier run.
   */
  constructor(run?: string) {
    this.isClusterWide = run !== undefined;
    if (run !== undefined) this.#lastId = CLUSTER_IDS_FROM + Number(BigInt.asUintN(51, BigInt(`0x${run}`)));
  }

  get count(): number {
    return this.#byId.size;
  }

  /** Registers a client and returns its id. Ids are never reused. */
  add(client: Client): number {
    const id = ++this.#lastId;
    this.received++;
    this.#byId.set(id, client);
    return id;
  }

  remove(id: number): void {
    this.#sentBytes += this.#byId.get(id)?.outbox.sentBytes ?? 0;
    this.#byId.delete(id);
  }

  /** Bytes sent to all clients since startup or {@link resetCounts}. */
  get sentBytes(): number {
    let bytes = this.#sentBytes;
    for (const { outbox } of this.#byId.values()) bytes += outbox.sentBytes;
    return bytes;
  }

  resetCounts(): void {
    this.received = 0;
    this.#sentBytes -= this.sentBytes;
  }

  find(id: number): Client | undefined {
    return this.#byId.get(id);
  }

  /** Closes a user's connections. Commands in flight are answered first, so a user that deletes itself gets the reply. */
  closeAllOf(principal: Principal): void {
    for (const client of this.all())
      if (client.store.access.principal === principal) client.faults.run(() => client.closeAfterReplies());
  }

  /** Closes the connections of subscribers that have lost access to a channel. */
  checkSubscriptions(): void {
    for (const { faults, subscriptions } of this.all()) faults.run(() => subscriptions?.checkAccess());
  }

  /** Oldest connection first. */
  all(): Client[] {
    return [...this.#byId.values()];
  }
}
