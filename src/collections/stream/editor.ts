/** A stream as a mutable object. Unlike other collections, it can exist without entries. */
import type { Collection } from '../collection.ts';
import { AFTER_ALL, NamedEditor } from '../editor.ts';
import { GroupEditor } from './group-editor.ts';
import { ID_MIN, type StreamId } from './id.ts';
import {
  decodeAll,
  decodeEntry,
  decodeGroup,
  decodeState,
  encodeEntry,
  encodeGroup,
  encodeState,
  type Group,
  type GroupPosition,
  prefixOf,
  SECTION,
  type StreamEntry,
  type StreamState,
} from './layout.ts';

const NEW_STATE: StreamState = { lastId: ID_MIN, maxDeletedId: ID_MIN, entriesAdded: 0 };
const DELIVERY_RESERVE = 1 / 16;

export class StreamEditor extends NamedEditor {
  #state: StreamState | undefined;
  #hasAppended = false;

  constructor(from?: Collection) {
    super('stream', from);
  }

  override get exists(): boolean {
    return this.section(SECTION.state).count > 0;
  }

  override get isChanged(): boolean {
    return this.sections.some((section) => section?.isChanged);
  }

  /** A delivery adds a pending entry, so consumers could not drain a stream that producers had filled completely. */
  override get reservedShare(): number {
    return this.#hasAppended && this.groupCount > 0 ? DELIVERY_RESERVE : 0;
  }

  get state(): StreamState {
    this.#state ??= this.exists ? decodeState('', this.section(SECTION.state).get('') ?? '') : NEW_STATE;
    return this.#state;
  }

  get groupCount(): number {
    return this.section(SECTION.groups).count;
  }

  /** Creates the stream if necessary. */
  setState(state: StreamState): void {
    this.#state = state;
    this.section(SECTION.state).put(encodeState(state));
  }

  /** @param entry its id must be above the last id. */
  append(entry: StreamEntry): void {
    const { maxDeletedId, entriesAdded } = this.state;
    this.entries.put(encodeEntry(entry));
    this.setState({ lastId: entry.id, maxDeletedId, entriesAdded: entriesAdded + 1 });
    this.#hasAppended = true;
  }

  get(id: StreamId): StreamEntry | undefined {
    const value = this.entries.get(id);
    return value === undefined ? undefined : decodeEntry(id, value);
  }

  /** The entries with ranks in [from, to). */
  range(from?: number, to?: number): StreamEntry[] {
    return decodeAll(this.entries.slice(from, to), decodeEntry);
  }

  /** {@link ID_MIN} if the stream is empty. */
  firstId(): StreamId {
    return this.entries.slice(0, 1)[0] ?? ID_MIN;
  }

  /** The number of entries below an id or a bound. A reader that is up to date needs no page. */
  countBelow(bound: string): number {
    if (bound > this.state.lastId) return this.size;
    return bound <= ID_MIN ? 0 : this.entries.countBelow(bound);
  }

  delete(id: StreamId): boolean {
    if (!this.entries.delete(id)) return false;
    if (id > this.state.maxDeletedId) this.setState({ ...this.state, maxDeletedId: id });
    return true;
  }

  removeOldest(count: number): void {
    this.entries.removeRange(0, count);
  }

  /** Use only one editor of a group at a time. */
  group(name: string): GroupEditor | undefined {
    const value = this.section(SECTION.groups).get(name);
    return value === undefined ? undefined : this.#editorOf(decodeGroup(name, value));
  }

  /** By name. It loads the pages that count their pending entries. */
  groups(): GroupEditor[] {
    const groups = decodeAll(this.section(SECTION.groups).slice(), decodeGroup);
    this.section(SECTION.pending).prefetch(
      groups.flatMap(({ name }) => [prefixOf(name), prefixOf(name) + AFTER_ALL]),
    );
    return groups.map((group) => this.#editorOf(group));
  }

  /** Creates the stream if necessary. @param name that of no other group. */
  createGroup(name: string, { lastId, entriesRead }: GroupPosition): GroupEditor {
    const group = { name, lastId, entriesRead, consumerCount: 0 };
    if (!this.exists) this.setState(NEW_STATE);
    this.section(SECTION.groups).put(encodeGroup(group));
    return this.#editorOf(group);
  }

  #editorOf(group: Group): GroupEditor {
    return new GroupEditor((index) => this.section(index), group);
  }
}
