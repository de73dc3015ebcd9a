/** Builds the operations on collections for all gateways, with this node's size limit and only at their feature level. */

import { FLAT_COLLECTION_BYTES_MAX_DEFAULT, VALUE_BYTES_MAX } from '../../base/limits.js';
import { prefixOf } from '../../collections/field-order.js';
import { parseCollection } from '../../collections/parse.js';
import { codeIn, TIMED_HASH_CODE, VALUE_TYPES } from '../../collections/types.js';
import { type Availability, requireFeature } from '../../membership/availability.js';
import {
  COLLECTIONS_LEVEL,
  CONSUMER_TIMES_LEVEL,
  FIELD_ORDER_LEVEL,
  FIELD_TTLS_LEVEL,
  PAGES_LEVEL,
  STREAMS_LEVEL,
} from '../../membership/config/feature-level.js';
import type { CollectionCommand } from '../../ops/collections/command.js';
import { requireArity } from '../../ops/collections/operations.js';
import { type RunSettings, requireWholeSize } from '../../ops/collections/workspace.js';
import type { SetArgs } from '../../ops/keys.js';
import type { Operation } from '../../ops/table.js';
import type { ClusterClock } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import type { Handles } from './scan-handles.js';

export type CommandOperation = Extract<Operation, { readonly op: 'readCollection' | 'changeCollection' }>;

export interface CollectionsOptions {
  readonly bytesMax: number;
  readonly clock: Pick<ClusterClock, 'doubtMs'>;
  readonly random: Random;
  readonly placement: () => Availability;
  readonly scanHandles: Handles;
}

export class Collections {
  readonly scanHandles: Handles;
  readonly #options: CollectionsOptions;

  constructor(options: CollectionsOptions) {
    this.scanHandles = options.scanHandles;
    this.#options = options;
  }

  /** Until the cluster has pages, a limit that no record could hold gives way to the default of older nodes. */
  get bytesMax(): number {
    const { bytesMax } = this.#options;
    const isUsable = bytesMax <= VALUE_BYTES_MAX || this.mayPage;
    return isUsable ? bytesMax : FLAT_COLLECTION_BYTES_MAX_DEFAULT;
  }

  /** Whether the cluster's feature level allows collections. */
  get isEnabled(): boolean {
    return this.#options.placement().featureLevel >= COLLECTIONS_LEVEL;
  }

  get mayPage(): boolean {
    return this.#options.placement().featureLevel >= PAGES_LEVEL;
  }

  get hasFieldTtls(): boolean {
    return this.#options.placement().featureLevel >= FIELD_TTLS_LEVEL;
  }

  get hasFieldOrder(): boolean {
    return this.#options.placement().featureLevel >= FIELD_ORDER_LEVEL;
  }

  /** @throws KvError if older nodes may still be members. */
  requireFieldTtls(): void {
    requireFeature('TTLs on hash fields', FIELD_TTLS_LEVEL, this.#options.placement());
  }

  /** For one run of a command. @throws KvError if it writes, and older nodes may still be members. */
  settingsFor({
    access,
    group,
    featureLevel,
    grows,
  }: Pick<CollectionCommand, 'access'> & {
    readonly group: string;
    readonly featureLevel?: number;
    readonly grows?: boolean;
  }): RunSettings {
    if (access !== 'read') this.#requireLevel(group);
    const settings = { bytesMax: this.bytesMax, seed: this.#options.random.u32() };
    if (group === 'stream' && this.#options.placement().featureLevel >= CONSUMER_TIMES_LEVEL)
      return { bytesMax: settings.bytesMax, seed: settings.seed, hasConsumerTimes: true };
    if (group !== 'hash' || access === 'read') return settings;
    const ordered =
      grows && this.hasFieldOrder
        ? { bytesMax: settings.bytesMax, seed: settings.seed, keepsOrder: true }
        : settings;
    if (featureLevel !== FIELD_TTLS_LEVEL) return ordered;
    this.requireFieldTtls();
    return { ...ordered, ttlLeadMs: this.#options.clock.doubtMs };
  }

  /**
   * @param command one whose only key is its first argument.
   * @param args those after the key. They must not change afterwards.
   * @param pieceBytes given if the caller can stream a long reply.
   * @throws KvError
   */
  commandOperation(
    command: CollectionCommand,
    args: readonly Uint8Array[],
    protocol: 2 | 3,
    pieceBytes?: number,
  ): CommandOperation {
    requireArity(command, 1 + args.length);
    const op = command.access === 'read' ? 'readCollection' : 'changeCollection';
    const operation = { op, command: command.name, args, protocol, ...this.settingsFor(command) } as const;
    const mayBeLong = command.access === 'read' && command.isFast !== true;
    return mayBeLong && pieceBytes !== undefined ? { ...operation, pieceBytes } : operation;
  }

  /** Stores a whole collection that a client has encoded. @throws KvError if it is malformed or too large. */
  setOperation(args: SetArgs): Extract<Operation, { readonly op: 'setCollection' }> {
    requireWholeSize(args.value.length, this.bytesMax);
    this.requireStorable(args.value);
    return { ...args, op: 'setCollection' };
  }

  /** @throws KvError if the encoding is malformed, or older nodes may still be members. */
  requireStorable(encoded: Uint8Array): void {
    if (prefixOf(encoded) !== undefined)
      requireFeature('hashes in the order of insertion', FIELD_ORDER_LEVEL, this.#options.placement());
    if (codeIn(encoded) === TIMED_HASH_CODE) this.requireFieldTtls();
    this.#requireLevel(VALUE_TYPES[encoded[0] ?? 0]);
    parseCollection(encoded);
  }

  #requireLevel(kind: string | undefined): void {
    if (kind === 'stream') requireFeature('streams', STREAMS_LEVEL, this.#options.placement());
    requireFeature('hashes, sets, sorted sets and lists', COLLECTIONS_LEVEL, this.#options.placement());
  }
}
