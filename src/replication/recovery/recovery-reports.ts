/** BARRIER: what another replica's word is worth on some slots, asked before everything that it holds there is taken over. */
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { arrayField, type Body, countsField } from '../../wire/body.js';
import { BARRIER } from '../../wire/message-type.js';
import type { RemotePeer } from '../peer.js';
import type { TransferredPromise } from '../replica/acceptor/key-promises.js';
import { decodePromises } from '../replica/acceptor/promise-transfer.js';
import { slotsField } from '../slots-field.js';
import type { RecoveryReport } from './recovery-quorum.js';

const TIMEOUT_MS = 5000;

/**
 * Gets everything that a peer holds of these slots, and takes out what it has nothing for up to `deadUpTo`. Resolves with the
 * slots of which all is in this node's log.
 */
export type PullSlots = (
  peer: RemotePeer,
  slots: readonly Slot[],
  deadUpTo: ReadonlyMap<Slot, number>,
) => Promise<readonly Slot[]>;

export interface RecoveryReports {
  wordOn(slot: Slot): RecoveryReport;
  /** Whether the peer has promised something there to an atomic operation that may be undecided. */
  hasPromises(slot: Slot): boolean;
  /** Whether it has done so while the slot had other owners, and does not say for which keys. */
  hasUntoldPromises(slot: Slot): boolean;
  /** What it has promised while the slots had other owners, if that was asked for. */
  promisesOn(slot: Slot): readonly TransferredPromise[];
  /** By slot, up to which time what the peer has nothing for was deleted. */
  readonly deadUpTo: ReadonlyMap<Slot, number>;
  /** The peer's tombstone GC watermark, which holds whatever its word is worth; 0: none. */
  watermarkOf(slot: Slot): number;
  /** The reply as it arrived. */
  readonly reply: Body;
}

/**
 * @param epoch of this node's configuration. A peer that has not reached it refuses: it might still take what no longer counts.
 * @param more `calls: true`: what it knows of atomic operations that are under way, or that clients may send again, too.
 */
export async function requestReports(
  peer: RemotePeer,
  epoch: number,
  slots: readonly Slot[],
  more: { readonly calls?: true } = {},
): Promise<RecoveryReports> {
  return wordsOf(await peer.call(BARRIER, { epoch, slots, ...more }, TIMEOUT_MS));
}

/** What the answer to a BARRIER says; nothing is said of slots that the peer has lost. */
function wordsOf(answer: Body): RecoveryReports {
  const slots = slotsField(answer, SLOT_COUNT) ?? [];
  const weak = new Set(arrayField(answer, 'weak') ?? []);
  // A node of version 0.1.0 does not say it.
  const collected = countsField(answer, 'collected') ?? [];
  const reported = countsField(answer, 'watermarks') ?? collected;
  const watermarks = new Map(slots.map((slot, i) => [slot, reported[i] ?? 0]));
  const known = new Set(slots);
  const promising = new Set(arrayField(answer, 'promising') ?? []);
  const promises = decodePromises(answer);
  const promisingBefore = new Set(arrayField(answer, 'promisingBefore') ?? []);
  return {
    wordOn: (slot) => (weak.has(slot) ? 'weak' : known.has(slot) ? 'sure' : 'lost'),
    hasPromises: (slot) => promising.has(slot),
    hasUntoldPromises: (slot) => promises === undefined && promisingBefore.has(slot),
    promisesOn: (slot) => promises?.get(slot) ?? [],
    deadUpTo: new Map(slots.map((slot, i) => [slot, weak.has(slot) ? 0 : (collected[i] ?? 0)])),
    watermarkOf: (slot) => watermarks.get(slot) ?? 0,
    reply: answer,
  };
}
