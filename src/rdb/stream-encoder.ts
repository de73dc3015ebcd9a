/**
 * Writes a stream in RDB's format: its entries in *nodes*, its state, and its groups. A node is a listpack that begins with the field
 * names of its first entry. Later entries omit their names if they are the same, and give their ids relative to the first.
 * As in every stream that leaves the cluster, consumers have no active time.
 */
import { spend } from '../base/work-meter.ts';
import type { StreamEditor } from '../collections/stream/editor.ts';
import type { GroupEditor } from '../collections/stream/group-editor.ts';
import { ID_MIN, partsOfId, type StreamId } from '../collections/stream/id.ts';
import { decodeAll, decodeEntry, type StreamEntry } from '../collections/stream/layout.ts';
import { ByteWriter } from './byte-writer.ts';
import { ENTRY_FLAG } from './format.ts';
import { ListpackWriter } from './listpack-writer.ts';

/** Redis's defaults. It keeps the nodes as they come, and trims and searches by whole nodes. */
const NODE_ENTRIES_MAX = 100;
const NODE_BYTES_MAX = 4096;
const ENTRIES_READ_UNKNOWN = 2n ** 64n - 1n;
const ENTRY_STEPS = 80;

/** Whether a reader could not derive the counters that Redis 7.0 added. Without them, it assumes that no entry was ever removed. */
export function needsCounters(stream: StreamEditor): boolean {
  const { lastId, maxDeletedId, entriesAdded } = stream.state;
  if (maxDeletedId !== ID_MIN || entriesAdded !== stream.size) return true;
  return stream.groups().some(({ state }) => state.lastId !== lastId || state.entriesRead !== entriesAdded);
}

export function writeStream(out: ByteWriter, stream: StreamEditor, hasCounters: boolean): void {
  // The count of the nodes precedes them, and so does the size of each.
  const [nodes, scratch] = [new ByteWriter(out.bytesMax), new ByteWriter(out.bytesMax)];
  let nodeCount = 0;
  for (const entries of nodesOf(stream)) {
    nodes.string(entries[0]!.id);
    nodes.string(encodeNode(entries, new ListpackWriter(scratch)));
    nodeCount++;
  }
  out.count(nodeCount);
  out.raw(nodes.written);
  out.count(stream.size);
  writeId(out, stream.state.lastId);
  if (hasCounters) {
    writeId(out, stream.firstId());
    writeId(out, stream.state.maxDeletedId);
    out.count(stream.state.entriesAdded);
  }
  out.count(stream.groupCount);
  for (const group of stream.groups()) writeGroup(out, group, hasCounters);
}

function* nodesOf(stream: StreamEditor): Generator<StreamEntry[]> {
  let [node, bytes]: [StreamEntry[], number] = [[], 0];
  for (const strings of stream.pieces())
    for (const entry of decodeAll(strings, decodeEntry)) {
      const entryBytes = entry.fields.reduce((sum, { length }) => sum + length, 0);
      if (node.length === NODE_ENTRIES_MAX || (node.length > 0 && bytes + entryBytes > NODE_BYTES_MAX)) {
        yield node;
        [node, bytes] = [[], 0];
      }
      node.push(entry);
      bytes += entryBytes;
    }
  if (node.length > 0) yield node;
}

function encodeNode(entries: readonly StreamEntry[], pack: ListpackWriter): Uint8Array {
  const first = entries[0]!;
  const [firstMs, firstSequence] = partsOfId(first.id);
  const deletedCount = 0;
  for (const count of [entries.length, deletedCount, first.fields.length / 2]) pack.integer(count);
  for (let i = 0; i < first.fields.length; i += 2) pack.string(first.fields[i]!);
  pack.integer(0);
  for (const { id, fields } of entries) {
    spend(ENTRY_STEPS);
    const [ms, sequence] = partsOfId(id);
    const isSame =
      fields.length === first.fields.length &&
      fields.every((text, i) => i % 2 === 1 || text === first.fields[i]);
    pack.integer(isSame ? ENTRY_FLAG.sameFields : 0);
    pack.integer(BigInt.asIntN(64, ms - firstMs));
    pack.integer(BigInt.asIntN(64, sequence - firstSequence));
    if (!isSame) pack.integer(fields.length / 2);
    for (let i = isSame ? 1 : 0; i < fields.length; i += isSame ? 2 : 1) pack.string(fields[i]!);
    // An entry ends with the number of its other elements.
    pack.integer(3 + (isSame ? fields.length / 2 : 1 + fields.length));
  }
  return pack.finish();
}

function writeGroup(out: ByteWriter, group: GroupEditor, hasCounters: boolean): void {
  out.string(group.name);
  writeId(out, group.state.lastId);
  if (hasCounters) out.count(group.state.entriesRead ?? ENTRIES_READ_UNKNOWN);
  // Each pending entry takes two ids, a time and a count.
  out.requireRoom(group.countPending() * (2 * ID_MIN.length + 9));
  const pending = group.pending();
  out.count(pending.length);
  for (const { id, deliveredMs, deliveries } of pending) {
    out.raw(id);
    out.integer64(deliveredMs);
    out.count(deliveries);
  }
  const owned = Map.groupBy(pending, ({ consumer }) => consumer);
  out.count(group.state.consumerCount);
  for (const { name, seenMs, pendingCount } of group.consumers()) {
    out.string(name);
    out.integer64(seenMs);
    out.count(pendingCount);
    for (const { id } of owned.get(name) ?? []) out.raw(id);
  }
}

function writeId(out: ByteWriter, id: StreamId): void {
  for (const part of partsOfId(id)) out.count(part);
}
