/**
 * The old values of a large attempt's keys. It holds them up to a limit. Of the others it keeps only the version, and each run reads
 * them again, so a transaction may delete or overwrite more data than fits in memory.
 */
import { ARENA_BYTES_MAX, ByteArena } from '../../base/byte-arena.ts';
import { isCollection, isPaged, isTimedHash } from '../../collections/collection.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { isSameVersion } from '../../version/version.ts';
import { DroppedState } from '../dropped-state.ts';
import { LimitError } from '../limits.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import type { Participant } from '../sharing/participant.ts';
import { isSameState } from '../sharing/speculation.ts';

export class HeldValues {
  readonly #participant: Participant;
  readonly #arena = new ByteArena();

  constructor(participant: Participant) {
    this.#participant = participant;
  }

  /** Only the worker can wait for a value, so a job without a program holds them all. */
  get freeBytes(): number {
    const { job, lockedBytes } = this.#participant;
    return (job.hasProgram ? job.limits.heldBytesMax : job.limits.copiedBytesMax) - lockedBytes;
  }

  /** Versions never repeat, so a key with the same one has also had the same value whenever a run has read it again. */
  isSame(found: FoundKey, held: FoundKey | undefined): boolean {
    if (!(held instanceof DroppedState)) return isSameState(found, held);
    return (
      found.value !== undefined &&
      found.expiryMs === held.expiryMs &&
      isSameVersion(found.version, held.version)
    );
  }

  /**
   * @param before the key's state so far. @param isSame whether that, if any, has the same value.
   * @returns the state to keep in its place. @throws KvError if the job may not hold so many bytes.
   */
  hold(name: string, found: FoundKey, before: FoundKey | undefined, isSame: boolean): FoundKey {
    const participant = this.#participant;
    const { limits, memory } = participant.job;
    if (isSame && before instanceof DroppedState) return before;
    const isHeld = isSame && before !== undefined;
    participant.lockedBytes -= heldBytesOf(before?.value);
    if (!isHeld && this.#drops(name, found)) {
      participant.job.moveToWorker();
      return new DroppedState(found);
    }
    participant.lockedBytes += heldBytesOf(found.value);
    if (participant.lockedBytes > limits.copiedBytesMax) throw new LimitError('copiedBytesMax', limits);
    if (!participant.hasLeft) memory?.cover(participant.lockedBytes);
    const { value } = found;
    if (value === undefined || isCollection(value)) return found;
    if (isHeld) return { ...found, value: before.value };
    return value.length > ARENA_BYTES_MAX ? found : { ...found, value: this.#arena.copy(value) };
  }

  /**
   * Whether to drop a value that no longer fits. A tiny value is always held, because it is not worth another read: even the
   * largest allowed number of keys would fit with values of that size.
   */
  #drops(name: string, found: FoundKey): boolean {
    // The expiry of a field needs the value.
    if (isTimedHash(found.value)) return false;
    const { value } = found;
    const { limits, hasProgram, watched } = this.#participant.job;
    const bytesMin = Math.max(this.freeBytes, limits.heldBytesMax / limits.keysMax);
    return hasProgram && heldBytesOf(value) > bytesMin && !isPaged(value) && !watched.has(name);
  }
}
