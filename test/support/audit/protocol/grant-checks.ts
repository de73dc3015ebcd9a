/**
 * Checks that a replica has the reports that it needs when a recovery or a catch-up ends (`src/docs/repair.md`). A missing report
 * loses a write only if no other source has it, which is rare.
 */
import { REQUEST_TIMEOUT_MS_MAX } from '../../../../src/base/limits.ts';
import { majority } from '../../../../src/membership/config/cluster-config.ts';
import { hasSelf, type ReplicaPeer } from '../../../../src/replication/peer.ts';
import { BARRIER } from '../../../../src/replication/recovery/recovery-reports.ts';
import { SLOT_COUNT, type Slot } from '../../../../src/ring/slot.ts';
import type { ReplyOf, RequestOf } from '../../../../src/wire/peer-rpc.ts';
import type { AuditedNode, Blame } from '../audited-node.ts';
import { tapRpcs } from '../rpc-tap.ts';
import type { PromiseChecks } from './promise-checks.ts';

const [LOST, WEAK, SURE] = [1, 2, 3];

/** A reply to BARRIER. */
interface Report {
  readonly source: string;
  readonly epoch: number;
  readonly atMs: number;
  /** By slot; 0 if it was not requested. */
  readonly kinds: Uint8Array;
  readonly reply: ReplyOf<typeof BARRIER>;
  /** The members that had an absence mark. */
  readonly marked: readonly string[];
}

export class GrantChecks {
  readonly #promises: PromiseChecks;
  readonly #blame: Blame;
  /** By the machine that has asked, since its last start. */
  readonly #reports = new Map<string, Report[]>();

  constructor(promises: PromiseChecks, blame: Blame) {
    this.#promises = promises;
    this.#blame = blame;
  }

  attach(node: AuditedNode): void {
    const { votes, clock } = node.parts;
    const [withhold, grant] = [votes.withhold.bind(votes), votes.grant.bind(votes)];
    const lostAtMs = new Float64Array(SLOT_COUNT);
    this.#reports.set(node.name, []);
    this.#noteReports(node);
    votes.withhold = (reason, slots) => {
      if (reason === 'lost') for (const slot of slots) lostAtMs[slot] = clock.monotonicMs();
      withhold(reason, slots);
    };
    votes.grant = (reason, slots) => {
      const withheld = [...node.keys.bySlot.keys()].filter((slot) => votes.onSlot(slot) === reason);
      grant(reason, slots);
      const { placement } = node.parts.coordinator;
      if (placement.lossAccepted.size > 0) return;
      for (const slot of withheld) {
        if (votes.onSlot(slot) === reason || !hasSelf(placement.owners(slot))) continue;
        if (reason === 'lost') this.#onRecovered(node, slot, lostAtMs[slot]!);
        else if (reason === 'incoming') this.#onCaughtUp(node, slot);
      }
    };
  }

  #noteReports(node: AuditedNode): void {
    const { clock, coordinator } = node.parts;
    tapRpcs(node, ({ rpc, request, sender }) => {
      if (rpc !== BARRIER) return undefined;
      const { epoch, slots } = request as RequestOf<typeof BARRIER>;
      return (served) => {
        const reply = served as ReplyOf<typeof BARRIER>;
        const kinds = new Uint8Array(SLOT_COUNT);
        for (const slot of slots) kinds[slot] = LOST;
        for (const slot of reply.slots) kinds[slot] = SURE;
        for (const slot of reply.weak) kinds[slot!] = WEAK;
        const marked = [...coordinator.placement.absences.keys()];
        this.#reports
          .get(sender)
          ?.push({ source: node.name, epoch, atMs: clock.monotonicMs(), kinds, reply, marked });
      };
    });
  }

  /** A new epoch fences the requests from before a replacement. After any other loss they must have timed out. */
  #onRecovered(node: AuditedNode, slot: Slot, lostAtMs: number): void {
    const { placement } = node.parts.coordinator;
    const fromMs = lostAtMs + (node.parts.state.me?.mustSync === true ? 0 : REQUEST_TIMEOUT_MS_MAX - 1);
    const reports = this.#reportsOn(node, slot).filter(({ atMs }) => atMs >= fromMs);
    // After a power outage, a majority may continue without the rest.
    if (reports.some(({ kinds }) => kinds[slot] === WEAK)) return;
    const skipped = [...placement.absences.keys(), ...reports.flatMap(({ marked }) => marked)];
    const previous = placement.previousOwners(slot) ?? [];
    // A cutover can arrive while the node stores a recovery that was complete among the owners before it.
    const endedBeforeCutover =
      hasSelf(previous) && reports.every(({ epoch }) => epoch < placement.since(slot));
    const replicas = endedBeforeCutover ? previous : placement.owners(slot);
    this.#check(node, slot, { replicas, reports, skipped });
  }

  #onCaughtUp(node: AuditedNode, slot: Slot): void {
    const { placement } = node.parts.coordinator;
    const replicas = placement.previousOwners(slot);
    if (replicas === undefined || hasSelf(replicas)) return;
    const reports = this.#reportsOn(node, slot).filter(({ epoch }) => epoch >= placement.since(slot));
    this.#check(node, slot, { replicas, reports, skipped: [] });
    for (const key of node.keys.bySlot.get(slot)!) this.#promises.onTakeover(node, key, replicas);
  }

  #reportsOn({ name }: AuditedNode, slot: Slot): Report[] {
    return this.#reports.get(name)!.filter(({ kinds }) => kinds[slot] !== 0);
  }

  #check(
    { name, parts }: AuditedNode,
    slot: Slot,
    {
      replicas,
      reports,
      skipped,
    }: { replicas: readonly ReplicaPeer[]; reports: Report[]; skipped: string[] },
  ): void {
    const others = replicas.filter(({ isSelf }) => !isSelf).map((peer) => peer.name);
    const having = (kind: number) =>
      others.filter(
        (other) =>
          skipped.includes(other) ||
          reports.some(({ source, kinds }) => source === other && kinds[slot]! >= kind),
      );
    const heard = having(LOST);
    if (heard.length < others.length && having(SURE).length <= replicas.length - majority(replicas.length))
      this.#blame(
        'sources',
        `${name} begins to vote on slot ${slot} with valid reports from only [${heard}] of [${others}]`,
      );
    const watermarks = reports.map(({ reply }) => reply.watermarks?.[reply.slots.indexOf(slot)] ?? 0);
    if (reports.length > 0 && parts.gcWatermarks.watermark(slot) < Math.min(...watermarks))
      this.#blame(
        'sources',
        `${name} begins to vote on slot ${slot} without the GC watermark of its sources`,
      );
  }
}
