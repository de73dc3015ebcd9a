/**
 * Compares the members' reply times at every heartbeat interval (`lag.ts`), and shares the two verdicts that a node cannot reach alone:
 *
 * - A node that forwards all its work sends no writes, so it cannot see a slow disk. The nodes that write tell all members.
 * - A node with a slow link or CPU sees all its peers as equally late. They tell it, so that it forwards contended work to them instead
 *   of competing with them.
 */
import { HEARTBEAT_INTERVAL_MS } from '../membership/heartbeat.ts';
import type { Clock } from '../ports/clock.ts';
import { handle, peerRpc } from '../wire/peer-rpc.ts';
import * as s from '../wire/schema.ts';
import { LAG_MEMORY_MS, LATE_FACTOR } from './lag.ts';
import type { RemotePeer, ReplicaPeer } from './peer.ts';

export const LAGGING = peerRpc('LAGGING', 0xac, {
  request: s.map({ disks: s.array(s.string), receiver: s.flag }),
  reply: s.map({}),
});

type Member = Pick<ReplicaPeer, 'name' | 'isLive' | 'roundTripMs' | 'replyTimes'>;
type Peer = Member &
  Pick<RemotePeer, 'call'> & {
    /** The latest heartbeat's round trip; −1 until known. */
    readonly rttMs: number;
  };

export interface LagDetectionOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly self: Member;
  readonly peers: () => Iterable<Peer>;
}

export class LagDetection {
  readonly handlers = [
    handle(LAGGING, ({ disks, receiver }, peer: Member) => {
      this.#onSlowDisks(disks);
      if (receiver) this.#onReportedBy(peer);
      return {};
    }),
  ];
  readonly #options: LagDetectionOptions;
  /** When each peer last reported that this node lags. */
  readonly #reportedAtMs = new WeakMap<Member, number>();

  constructor(options: LagDetectionOptions) {
    this.#options = options;
  }

  onTick(nowMs: number): void {
    const { self } = this.#options;
    const peers = [...this.#options.peers()];
    for (const { replyTimes } of [self, ...peers]) replyTimes.endInterval();
    // The local replica is no yardstick for the peers, because its replies use no network.
    const ranked = peers
      .filter(({ isLive, replyTimes }) => isLive && replyTimes.lag.typicalMs !== undefined)
      .map(({ replyTimes }) => replyTimes.lag)
      .sort((a, b) => a.typicalMs! - b.typicalMs!);
    const isFoundLagging = ({ replyTimes: { lag }, roundTripMs }: Member): boolean => {
      const others = ranked.filter((each) => each !== lag);
      const medianMs = others[(others.length - 1) >> 1]?.typicalMs ?? Number.POSITIVE_INFINITY;
      return lag.judge(nowMs, roundTripMs, medianMs) && lag.isLagging;
    };
    // Only this interval's own measurements are reported. Otherwise two nodes could keep a verdict alive between them.
    const lagging = peers.filter(isFoundLagging);
    const disks = [...(isFoundLagging(self) ? [self] : []), ...lagging.filter(hasPromptLink)].map(
      ({ name }) => name,
    );
    for (const peer of peers) {
      const receiver = lagging.includes(peer);
      if ((receiver || disks.length > 0) && peer.isLive)
        peer.call(LAGGING, { disks, receiver }, HEARTBEAT_INTERVAL_MS).catch(() => {});
    }
  }

  #onSlowDisks(names: readonly string[]): void {
    const { clock, self, peers } = this.#options;
    for (const { name, replyTimes } of [self, ...peers()])
      if (names.includes(name)) replyTimes.lag.onReported(clock.monotonicMs());
  }

  /** It takes most peers, because both ends of a single slow link report each other. */
  #onReportedBy(peer: Member): void {
    const { clock, self, peers } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#reportedAtMs.set(peer, nowMs);
    const live = [...peers()].filter(({ isLive }) => isLive);
    const reporting = live.filter(
      (each) => nowMs - (this.#reportedAtMs.get(each) ?? -Infinity) < LAG_MEMORY_MS,
    );
    if (2 * reporting.length > live.length) self.replyTimes.lag.onReported(nowMs);
  }
}

/** Whether the heartbeats are much quicker than the replies, so that the delay is not a matter between these two nodes. */
function hasPromptLink({ rttMs, replyTimes }: Peer): boolean {
  return rttMs >= 0 && LATE_FACTOR * rttMs < replyTimes.lag.typicalMs!;
}
