/**
 * Tells peers a state of this node: the whole state on a new connection, the changes afterwards, and the whole state again after a failure.
 * What a peer was told holds for one connection, because the peer may have restarted before the next.
 *
 * It has no timer. Its owner calls `inform` for each link when the state changes, and at every tick.
 */
import type { PeerRpc, RpcPeer } from '../wire/peer-rpc.ts';

export interface AnnouncedLink extends RpcPeer {
  readonly isUp: boolean;
  readonly isLive: boolean;
  /** Changes with each connection. */
  readonly generation: number;
}

export interface AnnouncedState<Q> {
  readonly rpc: PeerRpc<Q, unknown>;
  readonly timeoutMs: number;
  /**
   * The messages that carry the whole state, or undefined to send neither them nor any changes yet.
   * @param missed empty, unless a call has failed on this connection. Then the failed messages, and the changes passed to `inform`.
   */
  whole(missed: readonly Q[], link: AnnouncedLink): readonly Q[] | undefined;
  /** For a state that has no messages for changes: it is sent whole whenever this value differs. */
  version?(): unknown;
  /** Whether a call that ends with this error counts as failed. By default, all do. */
  isFailure?(error: unknown, link: AnnouncedLink): boolean;
}

/** What one connection has been told. */
interface Told<Q> {
  readonly generation: number;
  version: unknown;
  failed: Q[];
  ended?: Promise<unknown> | undefined;
}

export class Announcements<Q> {
  readonly #state: AnnouncedState<Q>;
  readonly #told = new WeakMap<AnnouncedLink, Told<Q>>();

  constructor(state: AnnouncedState<Q>) {
    this.#state = state;
  }

  /**
   * Sends what the peer lacks, unless its link is down.
   * @param changes already part of the whole state. Pass them for every link, also a silent one, which may recover without reconnecting.
   * @returns the end of the latest calls on this connection, if any. It never rejects.
   */
  inform(link: AnnouncedLink, changes: readonly Q[] = []): Promise<unknown> | undefined {
    if (!link.isUp) return undefined;
    const { generation } = link;
    const version = this.#state.version?.();
    const last = this.#told.get(link);
    const told: Told<Q> = last?.generation === generation ? last : { generation, version, failed: [] };
    const isCurrent = told === last && told.version === version && told.failed.length === 0;
    if (isCurrent) return this.#send(link, told, changes);
    const whole = this.#state.whole(told.failed.length > 0 ? [...told.failed, ...changes] : [], link);
    if (whole === undefined) return undefined;
    told.version = version;
    told.failed = [];
    this.#told.set(link, told);
    return this.#send(link, told, whole);
  }

  #send(link: AnnouncedLink, told: Told<Q>, messages: readonly Q[]): Promise<unknown> | undefined {
    if (messages.length === 0) return told.ended;
    const state = this.#state;
    const calls = messages.map((message) =>
      link.call(state.rpc, message, state.timeoutMs).catch((error: unknown) => {
        if (state.isFailure?.(error, link) ?? true) told.failed.push(message);
      }),
    );
    told.ended = calls.length === 1 ? calls[0] : Promise.all(calls);
    return told.ended;
  }
}
