/**
 * The `entries-read` and `lag` of consumer groups. Ranks would always give the lag, but these follow Redis, where a deletion
 * ahead of a group leaves both unknown.
 */
import type { StreamEditor } from '../../collections/stream/editor.ts';
import { ID_MIN, type StreamId } from '../../collections/stream/id.ts';
import type { GroupPosition } from '../../collections/stream/layout.ts';

/** Valid while the stream's entries do not change. */
export class Progress {
  readonly #stream: StreamEditor;
  #firstId: StreamId | undefined;

  constructor(stream: StreamEditor) {
    this.#stream = stream;
  }

  /** The position after the delivery of the next entry. */
  advance({ entriesRead }: GroupPosition, id: StreamId): GroupPosition {
    const isCounted = entriesRead !== undefined && !this.#hasGapFrom(id);
    return { lastId: id, entriesRead: isCounted ? entriesRead + 1 : this.#addedUpTo(id) };
  }

  lagOf({ lastId, entriesRead }: GroupPosition): number | undefined {
    const { entriesAdded } = this.#stream.state;
    if (entriesAdded === 0) return 0;
    const read =
      entriesRead !== undefined && !this.#hasGapFrom(lastId) ? entriesRead : this.#addedUpTo(lastId);
    return read === undefined ? undefined : entriesAdded - read;
  }

  #hasGapFrom(id: StreamId): boolean {
    const { maxDeletedId } = this.#stream.state;
    return (
      maxDeletedId !== ID_MIN && maxDeletedId >= id && this.#stream.size > 0 && maxDeletedId >= this.#first()
    );
  }

  /** Known only at the ends of the stream. */
  #addedUpTo(id: StreamId): number | undefined {
    const { size, state } = this.#stream;
    if (id > state.lastId) return undefined;
    if (id === state.lastId || size === 0) return state.entriesAdded;
    if (id > this.#first() || this.#hasGapFrom(ID_MIN)) return undefined;
    return state.entriesAdded - size + (id === this.#first() ? 1 : 0);
  }

  #first(): StreamId {
    this.#firstId ??= this.#stream.firstId();
    return this.#firstId;
  }
}
