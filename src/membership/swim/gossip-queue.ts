/**
 * Member updates that are waiting to be gossiped. The queue holds only names and send counts. The claim is looked up at
 * send time, so an older claim about a member is never sent after a newer one.
 */
export class GossipQueue {
  readonly #sent = new Map<string, number>();

  get size(): number {
    return this.#sent.size;
  }

  /** Queues an update about this member, and resets its send count. */
  add(name: string): void {
    // Reinsert at the end, so that the send order does not depend on earlier entries.
    this.#sent.delete(name);
    this.#sent.set(name, 0);
  }

  remove(name: string): void {
    this.#sent.delete(name);
  }

  /**
   * Selects the members for one message, least often sent first.
   * @param max the most names to return.
   * @param transmissions the number of sends after which an update leaves the queue.
   */
  take(max: number, transmissions: number): string[] {
    const names = [...this.#sent]
      .sort(([, a], [, b]) => a - b)
      .slice(0, max)
      .map(([name]) => name);
    for (const name of names) {
      const sent = this.#sent.get(name)! + 1;
      if (sent >= transmissions) this.#sent.delete(name);
      else this.#sent.set(name, sent);
    }
    return names;
  }
}
