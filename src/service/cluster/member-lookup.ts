/** Looks up the members of the cluster, and the replicas of a key. */

import { definite, type KvError } from '../../base/errors.ts';
import type { JoinWait } from '../../base/join-waits.ts';
import { waitingLine } from '../../base/join-waits.ts';
import type { ReplicaPeer } from '../../replication/peer.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { slotOf } from '../../ring/slot.ts';
import { httpField } from '../../wire/http-field.ts';
import type { OWNERS_RPC } from '../../wire/requests/admin.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import type { ClusterParts } from './parts.ts';

export class MemberLookup {
  readonly #parts: ClusterParts;
  readonly #hasher: KeyHasher;
  readonly #httpAddress: string;

  /** @param httpAddress this node's HTTP address; empty if it has none. */
  constructor(parts: ClusterParts, hasher: KeyHasher, httpAddress: string) {
    this.#parts = parts;
    this.#hasher = hasher;
    this.#httpAddress = httpAddress;
  }

  /** Looks up a member by name, including this node. */
  peer(name: string): ReplicaPeer {
    return this.#parts.peers.get(name) ?? this.#parts.self;
  }

  /** A member's HTTP address; empty if it has none or has not connected yet. */
  httpAddress(name: string): string {
    return this.#parts.peers.get(name)?.httpAddress ?? this.#httpAddress;
  }

  /** The slot of a key, its hash, and its replicas. @throws KvError `NOT_A_MEMBER`. */
  async owners(key: Uint8Array): Promise<ReplyOf<typeof OWNERS_RPC>> {
    const { state, slots } = this.#parts;
    const hasher = this.#hasher;
    hasher.hash(key);
    const { hi, lo } = hasher;
    const { config } = state;
    if (config === undefined || slots === undefined) throw notAMember();
    const slot = slotOf(hi);
    const present = slots.owners(slot);
    // With fewer than N current owners, also list the target owners, although they may not have copied the key yet.
    const missing = Math.max(0, config.replicas - present.length);
    const others = missing === 0 ? [] : slots.target(slot).filter((index) => !present.includes(index));
    const owners = [...present, ...others.slice(0, missing)].map((index) => {
      const { name, address } = config.members[index]!;
      return { name, address, ...httpField(this.httpAddress(name)), live: this.peer(name).isLive };
    });
    return { slot, hash: hex32(hi) + hex32(lo), owners };
  }
}

function hex32(value: number): string {
  return value.toString(16).padStart(8, '0');
}

export function notAMember(waits?: readonly JoinWait[]): KvError {
  const waiting = waitingLine(waits);
  return definite('NOT_A_MEMBER', `this node is still joining its cluster${waiting ? `: ${waiting}` : ''}`);
}
