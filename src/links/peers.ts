/** The set of peer links, maintained to match the cluster configuration. */
import type { MemberRpc } from '../membership/agreement.ts';
import type { ClusterConfig } from '../membership/config/cluster-config.ts';
import type { LevelSupport } from '../membership/config/feature-level.ts';
import type { ClockReading } from '../membership/time/cluster-time.ts';
import type { PeerRpc } from '../wire/peer-rpc.ts';
import type { LinkContext } from './link-context.ts';
import { PeerLink } from './peer-link.ts';
import { notConnected } from './pending-rpcs.ts';

export class Peers implements MemberRpc {
  readonly #links = new Map<string, PeerLink>();
  #isClosed = false;

  links(): IterableIterator<PeerLink> {
    return this.#links.values();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get(name: string): PeerLink | undefined {
    return this.#links.get(name);
  }

  /** The number of links whose connection the peer opened. */
  acceptedLinks(): number {
    return [...this.#links.values()].filter((link) => link.isAccepted).length;
  }

  /** The wall times of the connected peers. */
  clockReadings(): ClockReading[] {
    return [...this.#links.values()].flatMap(({ clockReading }) => clockReading ?? []);
  }

  /** Whether a link is about to have its first round trip. */
  get isMeasuringClocks(): boolean {
    return [...this.#links.values()].some((link) => link.isConnecting || (link.isLive && link.rttMs < 0));
  }

  measureClocks(): void {
    for (const link of this.#links.values()) link.measureClock();
  }

  /**
   * Opens links to new members. Closes those to members that were removed, or whose identity or address changed,
   * unless the link already leads to the new address.
   *
   * Every other member has a link afterwards, because the placement is made of them. While the node stops, a new one is closed at once.
   */
  update(config: ClusterConfig, ownName: string, context: LinkContext<PeerLink>): void {
    for (const link of [...this.#links.values()]) {
      const member = config.members.find(({ name }) => name === link.name);
      if (member?.identity === link.member.identity) {
        if (member.address === link.member.address) continue;
        if (member.address === link.address) {
          link.member = member;
          continue;
        }
      }
      link.close();
      this.#links.delete(link.name);
    }
    for (const member of config.members) {
      if (member.name === ownName || this.#links.has(member.name)) continue;
      const link = new PeerLink(member, context);
      this.#links.set(member.name, link);
      if (this.#isClosed) link.stop();
      else link.start();
    }
  }

  call<Q, R>(name: string, rpc: PeerRpc<Q, R>, request: NoInfer<Q>, timeoutMs: number): Promise<R> {
    const link = this.#links.get(name);
    return link === undefined ? Promise.reject(notConnected(name)) : link.call(rpc, request, timeoutMs);
  }

  generation(name: string): number {
    return this.#links.get(name)?.generation ?? 0;
  }

  connection(name: string): 'live' | 'silent' | 'down' {
    const link = this.#links.get(name);
    if (link === undefined || !link.isUp) return 'down';
    return link.isLive ? 'live' : 'silent';
  }

  /** The feature levels that a member advertises; undefined while it is not live, because it may come back as another version. */
  levelSupport(name: string): LevelSupport | undefined {
    const link = this.#links.get(name);
    return link?.isLive === true ? link.levelSupport : undefined;
  }

  /** Sends a heartbeat on every link now, because its flags have changed. */
  announce(): void {
    for (const link of this.#links.values()) link.announce();
  }

  /** For shutdown: fails all pending peer RPCs and rejects new ones. */
  closeRpcs(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.rpcs.close();
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.stop();
  }
}
