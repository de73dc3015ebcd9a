/** BARRIER: asks a peer how complete its copy of some slots is, before its records are copied. */

import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { type Exclusion, NO_EXCLUSION } from '../../storage/due/slot-watermarks.ts';
import { senderEpoch } from '../../wire/epoch.ts';
import { peerRpc, type ReplyOf } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { ExchangeResult, VouchedOptions } from '../anti-entropy/exchange.ts';
import { type SlotReport, SourceReports } from '../anti-entropy/vouching.ts';
import type { RemotePeer } from '../peer.ts';
import type { TransferredPromise } from '../replica/acceptor/key-promises.ts';
import { promiseSchema, promisesBySlot } from '../replica/acceptor/promise-transfer.ts';
import { slotSchema } from '../slot-schemas.ts';

const TIMEOUT_MS = 5000;

const slotList = s.arrayOrEmpty(slotSchema, SLOT_COUNT);
/** An invalid element must not hide the others. */
const markedSlots = s.arrayOrEmpty(s.lenient(slotSchema));

export const BARRIER = peerRpc('BARRIER', 0x67, {
  request: s.map({ epoch: senderEpoch, slots: slotList, calls: s.flag }),
  reply: s.map({
    /** Without those that the peer has lost. */
    slots: s.fallback(slotList, []),
    weak: markedSlots,
    collected: s.fallback(s.array(s.count), []),
    watermarks: s.lenient(s.array(s.count)),
    /** Slot, epoch and horizon. */
    exclusions: s.optional(s.array(s.tuple(slotSchema, s.count, s.count), SLOT_COUNT)),
    promising: markedSlots,
    promisingBefore: markedSlots,
    /** Always set: `collected` is valid for the weak slots too. */
    hasOldRecords: s.flag,
    /** Missing if the list is too long. */
    promises: s.lenient(s.array(promiseSchema)),
  }),
});

/** Copies a peer's records of these slots. The result lists the slots that are completely in the local log. */
export type PullSlots = (
  peer: RemotePeer,
  slots: readonly Slot[],
  vouched: VouchedOptions,
) => Promise<ExchangeResult>;

export interface RecoveryReports {
  /** How complete the peer's copy is. The exchange that copies the slots takes these, and returns those that still held. */
  readonly reports: SourceReports;
  /** Whether the peer has an outstanding promise in the slot. */
  hasPromises(slot: Slot): boolean;
  /** Whether it has promises from before the slot moved, and did not list them. */
  hasUnlistedPromises(slot: Slot): boolean;
  /** Its promises from before the slot moved, if they were requested. */
  promisesOn(slot: Slot): readonly TransferredPromise[];
  /** The peer's highest GC watermark ever, which is valid even in a weak report; 0 if it has none. */
  watermarkOf(slot: Slot): number;
  exclusionOf(slot: Slot): Exclusion;
}

/**
 * @param epoch of this node's configuration. A peer with an older one refuses, because it might still accept old-epoch writes.
 * @param more `calls: true` also requests outstanding promises.
 */
export async function requestReports(
  peer: RemotePeer,
  epoch: number,
  slots: readonly Slot[],
  more: { readonly calls?: true } = {},
): Promise<RecoveryReports> {
  const response = await peer.call(BARRIER, { epoch, slots, ...more }, TIMEOUT_MS);
  return { ...detailsOf(response), reports: new SourceReports(slotReportsOf(response)) };
}

function slotReportsOf(response: ReplyOf<typeof BARRIER>): Map<Slot, SlotReport> {
  const weak = new Set(response.weak);
  return new Map(
    response.slots.map((slot, i) => {
      const kind = weak.has(slot) ? 'weak' : 'sure';
      return [slot, { kind, collected: response.collected[i] ?? 0 }];
    }),
  );
}

function detailsOf(response: ReplyOf<typeof BARRIER>): Omit<RecoveryReports, 'reports'> {
  const { slots, collected, watermarks: reported = collected } = response;
  const watermarks = new Map(slots.map((slot, i) => [slot, reported[i] ?? 0]));
  const exclusions = new Map(
    response.exclusions?.map(([slot, epoch, horizon]) => [slot, { epoch, horizon }]),
  );
  const promising = new Set(response.promising);
  const promises = response.promises && promisesBySlot(response.promises);
  const promisingBefore = new Set(response.promisingBefore);
  return {
    hasPromises: (slot) => promising.has(slot),
    hasUnlistedPromises: (slot) => promises === undefined && promisingBefore.has(slot),
    promisesOn: (slot) => promises?.get(slot) ?? [],
    watermarkOf: (slot) => watermarks.get(slot) ?? 0,
    exclusionOf: (slot) => exclusions.get(slot) ?? NO_EXCLUSION,
  };
}
