/** The calls on one key form a line of waves. The calls of a wave run together, once the wave before it has ended. */
import type { Pipeline } from './pipeline.ts';

/**
 * Which calls can share a wave, and why that keeps their order:
 *
 * - `read`: reads change nothing.
 * - `set`: only the last one is sent, since it would overwrite the others at once. Gets among them are answered from the sets.
 * - `atomic`, `increment`: they share a {@link Pipeline}. Increments commute, so a pipeline may also retry one that was overtaken.
 *   Reads may join such a wave while it waits (`order/queued-reads.ts`).
 * - `script`: scripts on one key share a pipeline of their own, because the node orders them apart from atomic operations.
 * - `update`: `recipes/updates.ts` runs them in order.
 * - `alone`: none.
 */
export type WaveKind = 'read' | 'set' | 'atomic' | 'increment' | 'script' | 'update' | 'alone';

/** A request or an update. */
export interface OrderedCall {
  /** Its position among the client's calls; 0 until it has one. */
  position: number;
  /** Its wave, until it ends. A call on several keys has the others as siblings. */
  wave: Wave | undefined;
  /** How many waves it still waits for. */
  blockers: number;
  /** When it times out if it still waits for them (monotonic); infinite if it does not wait. */
  readonly heldUntilMs: number;
  readonly isRead?: boolean;
}

export class Wave {
  /** The last wave of each line, by the hash of its key. Keys with the same hash share a line, but never a wave. */
  readonly lines: Map<number, Wave>;
  readonly hash: number;
  key: Uint8Array;
  kind: WaveKind;
  /** That of its first call. */
  readonly position: number;
  /** Undefined once the wave runs. */
  previous: Wave | undefined;
  next: Wave | undefined = undefined;
  sibling: Wave | undefined = undefined;
  /** The number of its calls that have not ended. */
  size = 0;
  /** Its calls that wait for it to run. In a running wave of sets, those that the last one stands for. */
  waiting: OrderedCall[] | undefined = undefined;
  /** Calls outside the line that wait for it to end. It takes no more calls then, or it might never end. */
  dependents: OrderedCall[] | undefined = undefined;
  pipeline: Pipeline | undefined = undefined;
  /** The number of reads that have joined its atomic operations. */
  queuedReads = 0;
  /** A queued read of its line was too long, so the next ones probably are. */
  hasLongReads = false;

  constructor(lines: Map<number, Wave>, hash: number, key: Uint8Array, kind: WaveKind, position: number) {
    this.lines = lines;
    this.hash = hash;
    this.key = key;
    this.kind = kind;
    this.position = position;
    this.previous = lines.get(hash);
    lines.set(hash, this);
    if (this.previous === undefined) return;
    this.previous.next = this;
    this.hasLongReads = this.previous.hasLongReads;
  }

  onLongRead(): void {
    for (let wave: Wave | undefined = this; wave?.hasLongReads === false; wave = wave.next)
      wave.hasLongReads = true;
  }
}

/** The first deadline of the calls that wait for a running call, on any of its keys. The sets that a set stands for share its outcome. */
export function firstDeadlineBehind({ wave: own }: OrderedCall): number {
  let firstMs = Number.POSITIVE_INFINITY;
  for (let head = own; head !== undefined; head = head.sibling) {
    for (let wave: Wave | undefined = head; wave !== undefined; wave = wave.next) {
      const waiting = wave.waiting?.filter(({ isRead }) => isRead || wave !== head) ?? [];
      for (const { heldUntilMs } of waiting.concat(wave.dependents ?? []))
        firstMs = Math.min(firstMs, heldUntilMs);
    }
  }
  return firstMs;
}
