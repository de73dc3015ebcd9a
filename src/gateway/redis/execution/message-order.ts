/**
 * Keeps the messages of a connection in the order of its transactions. Pipelined scripts may commit in any order, except that one which
 * publishes commits only after all earlier ones have ended. Otherwise the order of a connection could contradict that of a key.
 */

/** A transaction among those of its connection. */
export interface Place {
  /** Resolves the wait in {@link MessageOrder.reach}. */
  onFirst?: () => void;
}

export class MessageOrder {
  /** Whether the last transaction that ended has published. */
  wasPublishing = false;
  readonly #running = new Set<Place>();

  /** Call it when the transaction starts. */
  enter(): Place {
    const place = {};
    this.#running.add(place);
    return place;
  }

  isFirst(place: Place): boolean {
    return this.#first === place;
  }

  /** Resolves when the earlier transactions have ended. */
  async reach(place: Place): Promise<void> {
    if (this.isFirst(place)) return;
    await new Promise<void>((resolve) => {
      place.onFirst = resolve;
    });
  }

  /** Call it once the transaction's messages have been delivered. */
  leave(place: Place): void {
    this.#running.delete(place);
    this.#first?.onFirst?.();
  }

  get #first(): Place | undefined {
    return this.#running.values().next().value;
  }
}
