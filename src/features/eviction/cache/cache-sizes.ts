/**
 * Compares the patterns that have a size with that size. Hashing spreads keys evenly, so a node keeps its own slots within their share of
 * the size, and needs no other member's figures.
 */
import type { ByteSlice } from '../../../base/bytes.ts';
import type { NodeStatus } from '../../../base/node-status.ts';
import { hasSelf } from '../../../replication/peer.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { ALL_SLOTS, SLOT_COUNT } from '../../../ring/slot.ts';
import type { ClusterParts } from '../../../service/cluster/parts.ts';
import type { CachePattern } from './cache-pattern.ts';
import type { Fill } from './limit.ts';
import { type MeterParts, SizeMeter } from './size-meter.ts';

/** Eviction aims this far below the size, so that its rounds are not tiny. */
const SLACK_SHARE = 0.01;
/**
 * A sketch's `stepBytes` only grows, so the sketch is too coarse after its cache has become far smaller. It is replaced once both the
 * size limit and the measured size are below this many steps.
 */
const STEPS_MIN = 2048;

type SizeParts = MeterParts & Pick<ClusterParts, 'coordinator' | 'replica'>;

interface Sized {
  readonly pattern: CachePattern;
  meter: SizeMeter | undefined;
}

export class CacheSizes {
  readonly #parts: SizeParts;
  readonly #onExcess: () => void;
  #sized: Sized[] = [];
  /** The share of all slots that this node replicates. */
  #share = 1;
  #replicas = 1;

  /** @param onExcess called during each write while a pattern exceeds its size. */
  constructor(parts: SizeParts, onExcess: () => void) {
    this.#parts = parts;
    this.#onExcess = onExcess;
  }

  follow(patterns: readonly CachePattern[]): void {
    for (const { pattern, meter } of this.#sized)
      if (!patterns.some(({ from }) => from === pattern.from)) meter?.stop();
    this.#sized = patterns.map((pattern) => ({ pattern, meter: this.#meterOf(pattern) }));
    this.#parts.replica.observe(patterns.length > 0 ? this : undefined);
  }

  onTick(): void {
    if (this.#sized.length === 0) return;
    const { coordinator, orderedKeys, clock } = this.#parts;
    const isOwn = ALL_SLOTS.map((slot) => hasSelf(coordinator.placement.owners(slot)));
    this.#share = Math.max(1, isOwn.filter(Boolean).length) / SLOT_COUNT;
    this.#replicas = Math.max(1, coordinator.placement.owners(0).length);
    for (const sized of this.#sized) {
      if (!this.#isUsable(sized)) {
        sized.meter?.stop();
        sized.meter = orderedKeys.isReadable() ? new SizeMeter(this.#parts, sized.pattern.from) : undefined;
      }
      sized.meter?.sketch.refresh(clock.wallMs(), (slot) => isOwn[slot]!);
    }
  }

  onChange(key: KeyRef, record: ByteSlice | undefined): void {
    for (const { pattern, meter } of this.#sized) {
      meter?.onChange(key, record);
      if (this.#leastBytes(meter) > pattern.limitBytes * (1 + SLACK_SHARE)) this.#onExcess();
    }
  }

  /**
   * All replicas of a slot see the same excess, and a fast replica runs several rounds during one round of a slow replica. Each round
   * therefore frees only a part of the excess, or the replicas together would evict too much.
   */
  fillOf(pattern: CachePattern): Fill {
    const [size, limit] = [this.#leastBytes(this.#meterOf(pattern)), pattern.limitBytes];
    return {
      size,
      limit,
      toFree: ((size - limit * (1 - SLACK_SHARE)) * this.#share) / (2 * this.#replicas - 1),
    };
  }

  status(): NodeStatus['eviction']['sizes'] {
    return this.#sized.map(({ pattern: { name, limitBytes }, meter }) => ({
      pattern: name,
      usedBytes: Math.round((meter?.sketch.bytes ?? 0) / this.#share),
      limitBytes,
      isMeasuring: meter?.isComplete !== true,
    }));
  }

  /** The size in the cluster, less a margin for the chance that this node's slots hold more than their share. */
  #leastBytes(meter: SizeMeter | undefined): number {
    if (meter?.isValid !== true) return 0;
    const { bytes, squares } = meter.sketch;
    return (bytes - 2 * (1 - this.#share) ** 2 * Math.sqrt(squares)) / this.#share;
  }

  #isUsable({ pattern, meter }: Sized): boolean {
    if (meter?.isValid !== true) return false;
    const { stepBytes, bytes } = meter.sketch;
    return stepBytes * STEPS_MIN <= Math.max(pattern.limitBytes, bytes / this.#share);
  }

  #meterOf({ from }: CachePattern): SizeMeter | undefined {
    return this.#sized.find(({ pattern }) => pattern.from === from)?.meter;
  }
}
