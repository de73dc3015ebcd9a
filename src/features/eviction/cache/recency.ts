/**
 * When the cache's keys were last used through any node. A read reaches only some replicas, but every request has one coordinator. So each
 * node notes the requests that it coordinates, and a node that evicts asks all members about its candidates.
 */
import { viewOf } from '../../../base/bytes.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Coordinator } from '../../../replication/coordinator.ts';
import type { RemotePeer } from '../../../replication/peer.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { handle, malformedResult, peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';
import { CacheKeys } from './cache-keys.ts';
import { AGE_UNKNOWN, STAMP_MS, UseSketch } from './use-sketch.ts';

export const ASKED_KEYS_MAX = 8192;
const HASH_BYTES = 8;
const AGE_BYTES = 4;

export const KEY_AGES = peerRpc('KEY_AGES', 0xb0, {
  request: s.map({
    hashes: s.where(
      s.bytes,
      ({ length }) => length % HASH_BYTES === 0 && length <= ASKED_KEYS_MAX * HASH_BYTES,
    ),
  }),
  reply: s.map({ ages: s.bytes }),
});

const MIB = 1024 * 1024;
const SKETCH = { share: 1 / 64, bytesMin: MIB, bytesMax: 64 * MIB, bytesUnlimited: 16 * MIB };
const NEVER_MS = -AGE_UNKNOWN * STAMP_MS;

export interface UsedKey {
  readonly key: KeyRef;
  /** The time of its last use, on this node's monotonic clock. The delay of a reply makes it later. */
  readonly usedAtMs: number;
}

export interface RecencyOptions {
  readonly clock: Clock;
  readonly coordinator: Pick<Coordinator, 'uses' | 'roundTrips'>;
  readonly links: () => Iterable<RemotePeer>;
  /** 0: none. */
  readonly memoryLimitBytes: number;
}

export class Recency {
  readonly handlers = [handle(KEY_AGES, ({ hashes }) => ({ ages: this.#ownAges(hashes) }))];
  readonly #options: RecencyOptions;
  #keys = CacheKeys.NONE;
  #sketch: UseSketch | undefined;

  constructor(options: RecencyOptions) {
    this.#options = options;
  }

  follow(keys: CacheKeys): void {
    const { clock, coordinator, memoryLimitBytes } = this.#options;
    const wanted = memoryLimitBytes * SKETCH.share || SKETCH.bytesUnlimited;
    const bytes = Math.min(SKETCH.bytesMax, Math.max(SKETCH.bytesMin, wanted));
    this.#keys = keys;
    if (keys.ranges.length === 0) this.#sketch = undefined;
    else this.#sketch ??= new UseSketch(bytes, clock.monotonicMs());
    coordinator.uses = this.#sketch && this;
  }

  onTick(nowMs: number): void {
    this.#sketch?.advance(nowMs);
  }

  note(key: KeyRef): void {
    if (this.#keys.has(key)) this.#sketch!.note(key.hashHi | 0, key.hashLo | 0);
  }

  /** @throws KvError if a live member does not reply, because the keys of its clients would look unused. */
  async lastUses(keys: readonly KeyRef[]): Promise<UsedKey[]> {
    if (keys.length === 0) return [];
    const { clock, links } = this.#options;
    const hashes = new Uint8Array(keys.length * HASH_BYTES);
    const view = viewOf(hashes);
    for (const [i, { hashHi, hashLo }] of keys.entries()) {
      view.setUint32(i * HASH_BYTES, hashHi);
      view.setUint32(i * HASH_BYTES + 4, hashLo);
    }
    const peers = [...links()].filter(({ isLive }) => isLive);
    const replies = await Promise.all(peers.map((peer) => this.#ask(peer, hashes)));
    const views = [...replies, this.#ownAges(hashes)].map((ages) => viewOf(ages));
    const nowMs = clock.monotonicMs();
    return keys.map((key, i) => {
      let age = AGE_UNKNOWN;
      for (const ages of views) age = Math.min(age, ages.getUint32(i * AGE_BYTES));
      return { key, usedAtMs: age === AGE_UNKNOWN ? NEVER_MS : nowMs - age * STAMP_MS };
    });
  }

  /** Those of the keys that have not been used again. @throws KvError */
  async stillUnused<Key extends UsedKey>(keys: readonly Key[]): Promise<Key[]> {
    const { clock } = this.#options;
    const startMs = clock.monotonicMs();
    const latest = await this.lastUses(keys.map(({ key }) => key));
    const errorMs = clock.monotonicMs() - startMs + STAMP_MS;
    return keys.filter(({ usedAtMs }, i) => latest[i]!.usedAtMs <= usedAtMs + errorMs);
  }

  async #ask(peer: RemotePeer, hashes: Uint8Array): Promise<Uint8Array> {
    const { ages } = await peer.call(
      KEY_AGES,
      { hashes },
      this.#options.coordinator.roundTrips.requestTimeoutMs,
    );
    if (ages.length / AGE_BYTES !== hashes.length / HASH_BYTES) throw malformedResult(KEY_AGES, peer.name);
    return ages;
  }

  #ownAges(hashes: Uint8Array): Uint8Array {
    this.onTick(this.#options.clock.monotonicMs());
    const count = hashes.length / HASH_BYTES;
    const ages = new Uint8Array(count * AGE_BYTES);
    const [from, to] = [viewOf(hashes), viewOf(ages)];
    for (let i = 0; i < count; i++) {
      const age = this.#sketch?.ageOf(from.getInt32(i * HASH_BYTES), from.getInt32(i * HASH_BYTES + 4));
      to.setUint32(i * AGE_BYTES, age ?? AGE_UNKNOWN);
    }
    return ages;
  }
}
