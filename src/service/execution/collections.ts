/** Builds the operations on collections for all gateways, with this node's size limit. */

import { prefixOf } from '../../collections/field-order.ts';
import { parseCollection } from '../../collections/parse.ts';
import { type Availability, requireFeature, requireMembership } from '../../membership/availability.ts';
import { FIELD_ORDER_LEVEL } from '../../membership/config/feature-level.ts';
import type { CollectionCommand } from '../../ops/collections/command.ts';
import { requireArity } from '../../ops/collections/operations.ts';
import { type RunSettings, requireWholeSize } from '../../ops/collections/workspace.ts';
import type { SetArgs } from '../../ops/keys.ts';
import type { Operation } from '../../ops/table.ts';
import type { ClusterClock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import { CONSUMER_TIMES } from '../../wire/previous-release.ts';
import type { Handles } from './scan-handles.ts';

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

  get bytesMax(): number {
    return this.#options.bytesMax;
  }

  get hasFieldOrder(): boolean {
    return this.#options.placement().featureLevel >= FIELD_ORDER_LEVEL;
  }

  /** For one run of a command. @throws KvError if it writes, and this node is no member. */
  settingsFor({
    access,
    group,
    usesFieldTtls,
    grows,
  }: Pick<CollectionCommand, 'access'> & {
    readonly group: string;
    readonly usesFieldTtls?: boolean;
    readonly grows?: boolean;
  }): RunSettings {
    if (access !== 'read') requireMembership(this.#options.placement());
    const settings = { bytesMax: this.bytesMax, seed: this.#options.random.u32() };
    if (group === 'stream') return { bytesMax: settings.bytesMax, seed: settings.seed, ...CONSUMER_TIMES };
    if (group !== 'hash' || access === 'read') return settings;
    const ordered =
      grows && this.hasFieldOrder
        ? { bytesMax: settings.bytesMax, seed: settings.seed, keepsOrder: true }
        : settings;
    return usesFieldTtls ? { ...ordered, ttlLeadMs: this.#options.clock.doubtMs } : ordered;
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

  /** @throws KvError if the encoding is malformed, or this node may not store it. */
  requireStorable(encoded: Uint8Array): void {
    const placement = this.#options.placement();
    requireMembership(placement);
    if (prefixOf(encoded) !== undefined)
      requireFeature('hashes in the order of insertion', FIELD_ORDER_LEVEL, placement);
    parseCollection(encoded);
  }
}
