/** Builds the initiator and responder sides of anti-entropy from the node's components. */

import {
  AntiEntropyHandlers,
  type AntiEntropyHandlersOptions,
} from '../../replication/anti-entropy/handlers.ts';
import { RecordApplier } from '../../replication/anti-entropy/record-applier.ts';
import { AntiEntropy } from '../../replication/anti-entropy/schedule.ts';
import type { Slot } from '../../ring/slot.ts';
import { TreeBuilder } from '../../storage/trees/tree-builder.ts';
import type { NodeParts, NodePorts } from '../node-parts.ts';

export interface AntiEntropyParts {
  readonly antiEntropy: AntiEntropy;
  /** Serves exchanges that peers initiate. */
  readonly handlers: AntiEntropyHandlers;
}

export function antiEntropyOf(
  parts: NodeParts,
  { clock, random, log, hasher }: NodePorts,
  { reportOn, onOffered }: Pick<AntiEntropyHandlersOptions, 'reportOn' | 'onOffered'>,
  pageKeysMax: number | undefined,
): AntiEntropyParts {
  const { store, committer, trees, replica, hybridClock, coordinator, isSound, state, peers, hints } = parts;
  const { storage, scheduler, votes, unsynced, space, pages, pagedRecords } = parts;
  const applier = new RecordApplier({
    committer,
    scheduler,
    hasher,
    hybridClock,
    replica,
    trees,
    pagedRecords,
  });
  const epoch = (): number => state.epoch;
  const ports = {
    clock,
    storage,
    store,
    committer,
    trees,
    hasher,
    isSound,
    applier,
    scheduler,
    space,
    epoch,
    pageKeysMax,
  };
  const { provisional } = parts.dueIndex;
  const onRoot = (slot: Slot): void => pages.slots.add(slot);
  const builder = new TreeBuilder({
    storage,
    store,
    trees,
    scheduler,
    provisional,
    clock,
    hasher,
    onCorrupt: isSound,
    onRoot,
    log,
  });
  const antiEntropy = new AntiEntropy({
    clock,
    random,
    log,
    ports,
    builder,
    coordinator,
    peers: () => peers.links(),
    isMarked: () => state.me?.absence !== undefined,
    // The exchange has delivered the writes whose hints were dropped.
    onPeerRepaired: (peer, slots) => {
      if (hints.needsSync(peer).length > 0) for (const slot of slots) hints.clearNeedsSync(peer, slot);
    },
  });
  const handlers = new AntiEntropyHandlers({
    clock,
    hasher,
    storage,
    committer,
    store,
    trees,
    scheduler,
    applier,
    epoch,
    pageKeysMax,
    isSound,
    random,
    votes,
    reportOn,
    onOffered,
    placement: () => coordinator.placement,
    isRebuilding: (slot) => unsynced.has(slot) && antiEntropy.isRebuilding,
  });
  return { antiEntropy, handlers };
}
