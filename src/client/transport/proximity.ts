/**
 * Ranks the members by their distance from the client: those in its zone first, then the others by round trip.
 *
 * Round trips count only if the cluster reports that its members are far apart. A client's pings queue behind its own requests, so on a
 * LAN they would measure load, and clients would disagree on the coordinator of a key.
 */
import { groupByDistance } from '../../base/distance.ts';
import type { ClientNode } from './client-node.ts';

export class Proximity {
  /** False while all members count as equally near. */
  hasPreference = false;
  readonly #zone: string | undefined;
  #inZone: readonly ClientNode[] = [];
  #elsewhere: readonly ClientNode[] = [];
  #isDispersed = false;
  #groups: readonly (readonly ClientNode[])[] = [];
  #ranks = new Map<ClientNode, number>();

  constructor(zone: string | undefined) {
    this.#zone = zone;
  }

  /** Takes the members of a ring that was just fetched, and measures them again. */
  onRing(members: readonly ClientNode[], isDispersed: boolean, nowMs: number): void {
    this.#inZone = members.filter(({ zone }) => zone === this.#zone);
    this.#elsewhere = members.filter(({ zone }) => zone !== this.#zone);
    this.#isDispersed = isDispersed;
    if (!isDispersed && this.#inZone.length === 0) return;
    for (const node of members) {
      // Requests do not connect to far nodes. Once the near ones are cut off, they report the far ones as down.
      if (node.isLive && node.canOpen(nowMs)) node.open();
      this.measure(node);
    }
  }

  measure(node: ClientNode): void {
    if (this.#isDispersed) node.connection()?.ping();
  }

  /** Applies the latest ring and round trips. @returns whether a rank has changed. */
  update(): boolean {
    const before = this.#ranks;
    const others = this.#isDispersed ? groupByDistance(this.#elsewhere) : [this.#elsewhere];
    this.#groups = [this.#inZone, ...others].filter((group) => group.length > 0);
    this.#ranks = new Map(this.#groups.flatMap((group, rank) => group.map((node) => [node, rank] as const)));
    this.hasPreference = this.#groups.length > 1;
    return [...this.#ranks].some(([node, rank]) => before.get(node) !== rank);
  }

  /** 0 for the nearest members. A node that is no member ranks last. */
  rankOf(node: ClientNode | undefined): number {
    return (node && this.#ranks.get(node)) ?? this.#groups.length;
  }

  /** Equally near nodes keep their order. */
  nearestFirst(nodes: readonly ClientNode[]): ClientNode[] {
    return [...nodes].sort((a, b) => this.rankOf(a) - this.rankOf(b));
  }

  /** All members, nearest first. Equally near ones take turns as `turn` counts up. */
  members(turn: number): ClientNode[] {
    return this.#groups.flatMap((group) => group.map((_, i) => group[(turn + i) % group.length]!));
  }
}
