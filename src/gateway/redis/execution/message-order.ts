/**
 * Keeps the messages of a connection in the order of its transactions. Pipelined scripts may commit in any order, except that one which
 * publishes commits only after all earlier ones have ended. Otherwise the order of a connection could contradict that of a key.
 */

/** A transaction among those of its connection. */
export interface Place {
  /** Resolves the wait in {@link MessageOrder.reach}. */
  onFirst?: () => void;
}

/** The scripts in flight in `fenced` mode (`pipeline/script-batches.ts`), by the indexes of their replies. */
export interface ScriptLine {
  /** Whether it is in the line, behind a script that has not ended. That one may have no {@link Place}, because it is held. */
  hasEarlier(replyIndex: number): boolean;
  /** Takes back such a script, which has had no effect, and begins it again in its turn. */
  takeBack(replyIndex: number): void;
}

export class MessageOrder {
  line: ScriptLine | undefined;
  /** Whether the last transaction that ended, or was taken back, had messages. */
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
