/** Checks that tombstone GC has had the consent of every owner that is not marked absent (`src/docs/expiry.md`). */
import { hasSelf, isMoving } from '../../../../src/replication/peer.ts';
import { SLOT_COUNT, type Slot } from '../../../../src/ring/slot.ts';
import { formatVersion } from '../../../../src/version/version.ts';
import { type AuditedKey, keyText } from '../audited-keys.ts';
import type { AuditedNode, Blame } from '../audited-node.ts';
import type { Ledger } from './ledger.ts';

export class CollectionChecks {
  readonly #ledger: Ledger;
  readonly #blame: Blame;
  /** By machine and slot, the highest time up to which it has ever refused writes. */
  readonly #refused = new Map<string, Float64Array>();
  /** The owners that each process needed for its last round in a slot. */
  readonly #collectors = new WeakMap<AuditedNode, Map<Slot, readonly string[]>>();

  constructor(ledger: Ledger, blame: Blame) {
    this.#ledger = ledger;
    this.#blame = blame;
  }

  attach(node: AuditedNode): void {
    const { gcWatermarks } = node.parts;
    const [propose, collect] = [
      gcWatermarks.propose.bind(gcWatermarks),
      gcWatermarks.collect.bind(gcWatermarks),
    ];
    const refused = this.#refused.getOrInsertComputed(node.name, () => new Float64Array(SLOT_COUNT));
    this.#collectors.set(node, new Map());
    gcWatermarks.propose = (slot, time) => {
      refused[slot] = Math.max(refused[slot]!, time);
      propose(slot, time);
    };
    gcWatermarks.collect = (slot, time) => {
      if (isCollector(node, slot)) this.#onRound(node, slot, time);
      return collect(slot, time);
    };
  }

  onRemove(key: AuditedKey, node: AuditedNode): void {
    const stored = node.stored(key);
    if (stored.kind !== 'tombstone' || !isCollector(node, key.slot)) return;
    const collectors = this.#collectors.get(node)!.get(key.slot) ?? [];
    const lacking = collectors.find((name) => !this.#ledger.of(key).hasReached(name, stored.version));
    if (lacking !== undefined)
      this.#blame(
        'collection',
        `${node.name} removes the tombstone ${formatVersion(stored.version)} of ${keyText(key)}, which ${lacking} has never had`,
      );
  }

  #onRound(node: AuditedNode, slot: Slot, time: number): void {
    const { placement } = node.parts.coordinator;
    const others = placement
      .owners(slot)
      .filter(({ name, isSelf }) => !isSelf && !placement.absences.has(name));
    const names = others.map(({ name }) => name);
    this.#collectors.get(node)!.set(slot, names);
    const open = names.find((name) => this.#refused.get(name)![slot]! < time);
    if (open !== undefined)
      this.#blame(
        'collection',
        `${node.name} collects slot ${slot} up to ${time}, which ${open} has not promised`,
      );
  }
}

/** A recovery, a resync and a move adopt a peer's collected time, and drop tombstones by other rules. */
function isCollector({ parts }: AuditedNode, slot: Slot): boolean {
  const { placement } = parts.coordinator;
  return (
    parts.votes.onSlot(slot) === 'granted' && hasSelf(placement.owners(slot)) && !isMoving(placement, slot)
  );
}
