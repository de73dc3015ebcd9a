/** What each machine has ever stored, and which epoch it has reached. The audit keeps this across restarts and losses. */
import { majority } from '../../../../src/membership/config/cluster-config.ts';
import { replicaSets } from '../../../../src/replication/peer.ts';
import { recordVersion } from '../../../../src/version/record.ts';
import { isAbove, NO_VERSION, type Version, versionId } from '../../../../src/version/version.ts';
import { type AuditedKey, higher } from '../audited-keys.ts';
import type { AuditedNode } from '../audited-node.ts';

export interface KnownRecord {
  readonly version: Version;
  readonly bytes: Uint8Array;
  /** The machines that have queued it for their logs. */
  readonly holders: Set<string>;
}

export function idOf({ time, node }: Version): string {
  return versionId(time, node);
}

export class KeyLedger {
  /** The smallest majority that the key has had. */
  majority = Infinity;
  readonly #records = new Map<string, KnownRecord>();
  /** The highest version that each machine has queued. */
  readonly #highest = new Map<string, Version>();

  find(version: Version): KnownRecord | undefined {
    return this.#records.get(idOf(version));
  }

  /** @returns the first record that had this version. */
  add(name: string, bytes: Uint8Array): KnownRecord {
    const version = recordVersion(bytes);
    const record = this.#records.getOrInsertComputed(idOf(version), () => ({
      version,
      bytes: new Uint8Array(bytes),
      holders: new Set(),
    }));
    record.holders.add(name);
    this.#highest.set(name, higher(this.#highest.get(name) ?? NO_VERSION, version));
    return record;
  }

  /** Whether a machine has ever queued this version or a higher one. */
  hasReached(name: string, version: Version): boolean {
    return !isAbove(version, this.#highest.get(name) ?? NO_VERSION);
  }

  /** A version cannot be committed before this holds. */
  hasMajorityReached(version: Version): boolean {
    return [...this.#highest.keys()].filter((name) => this.hasReached(name, version)).length >= this.majority;
  }
}

export class Ledger {
  readonly #keys = new Map<AuditedKey, KeyLedger>();
  readonly #processes = new Map<string, { readonly node: AuditedNode; readonly earlierEpoch: number }>();

  attach(node: AuditedNode): void {
    this.#processes.set(node.name, { node, earlierEpoch: this.epochOf(node.name) });
  }

  /** The highest epoch that any process of a machine has had. */
  epochOf(name: string): number {
    const process = this.#processes.get(name);
    return process === undefined ? 0 : Math.max(process.earlierEpoch, process.node.parts.state.epoch);
  }

  of(key: AuditedKey): KeyLedger {
    return this.#keys.getOrInsertComputed(key, () => new KeyLedger());
  }

  /** Call it whenever a node stores or promises something for the key. */
  noteOwners(key: AuditedKey, { parts }: AuditedNode): void {
    const known = this.of(key);
    for (const { length } of replicaSets(parts.coordinator.placement, key.slot))
      known.majority = Math.min(known.majority, majority(length));
  }
}
