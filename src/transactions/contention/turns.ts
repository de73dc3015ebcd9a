/** Takes turns from this node's table or from the cluster's arbiter, and serves as the arbiter for other members. */

import { assert } from '../../base/errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { within } from '../../ports/pause.ts';
import type { RemotePeer } from '../../replication/peer.ts';
import type { ReplyOf } from '../../wire/peer-rpc.ts';
import type { Deadline } from '../deadline.ts';
import { type Members, POLL_MS } from './members.ts';
import type { CONTEND } from './rpcs.ts';
import { type Turn, TurnTable } from './turn-table.ts';

export interface TakenTurn {
  readonly hasWaited: boolean;
  release(): void;
  /** Extends the lease of a turn from another member. */
  renew?(): void;
}

export interface TurnRequest {
  /** Unique on the requesting node. */
  readonly id: string;
  readonly hashes: readonly number[];
  readonly isBrief: boolean;
}

export class Turns {
  readonly #clock: Clock;
  readonly #members: Members;
  readonly #table = new TurnTable();
  /** By member and id. */
  readonly #leases = new Map<string, { readonly turn: Turn; readonly timer: Timer }>();

  constructor(clock: Clock, members: Members) {
    this.#clock = clock;
    this.#members = members;
  }

  isAnyTaken(hashes: readonly number[]): boolean {
    return hashes.some((hash) => this.#table.has(hash));
  }

  /** Orders the caller among the transactions of this node. @throws KvError at the deadline. */
  async takeHere({ hashes, isBrief }: TurnRequest, deadline: Deadline): Promise<TakenTurn> {
    const turn = this.#table.request(hashes, isBrief);
    const release = (): void => this.#table.release(turn);
    if (turn.hasWaited)
      await deadline.wait(turn.granted).catch((error) => {
        release();
        throw error;
      });
    assert(turn.state === 'granted', 'the caller goes ahead only in its turn');
    return { hasWaited: turn.hasWaited, release };
  }

  /** Orders the caller among the transactions of all members. It goes ahead if the arbiter does not answer. */
  takeInCluster(request: TurnRequest, deadline: Deadline, choice?: 'steady'): Promise<TakenTurn> {
    const arbiter = choice === 'steady' ? this.#members.steadyArbiter : this.#members.arbiter;
    return arbiter === undefined
      ? this.takeHere(request, deadline)
      : this.#takeFrom(arbiter, request, deadline);
  }

  async onTurn(member: string, { id, hashes, isBrief }: TurnRequest): Promise<ReplyOf<typeof CONTEND>> {
    const name = `${member} ${id}`;
    const lease = this.#leases.get(name);
    if (lease !== undefined) this.#clock.clearTimer(lease.timer);
    const turn = lease?.turn ?? this.#table.request(hashes, isBrief);
    // A dead member blocks no one for longer than this.
    const leaseMs = POLL_MS + this.#members.patienceMs;
    this.#leases.set(name, { turn, timer: this.#clock.setTimer(leaseMs, () => this.onRelease(member, id)) });
    if (turn.state === 'waiting') await within(this.#clock, POLL_MS, turn.granted);
    return { granted: turn.state === 'granted', waited: turn.hasWaited };
  }

  onRelease(member: string, id: string): void {
    const name = `${member} ${id}`;
    const lease = this.#leases.get(name);
    if (lease === undefined) return;
    this.#leases.delete(name);
    this.#clock.clearTimer(lease.timer);
    this.#table.release(lease.turn);
  }

  async #takeFrom(arbiter: RemotePeer, request: TurnRequest, deadline: Deadline): Promise<TakenTurn> {
    const { id, hashes, isBrief } = request;
    const release = (): void => this.#members.tell(arbiter, { step: 'release', id });
    const body = { step: 'turn', id, hashes, brief: isBrief } as const;
    const renew = (): void => this.#members.tell(arbiter, body);
    while (deadline.remainingMs > 0) {
      const reply = await this.#members.ask(arbiter, body);
      if (reply?.granted !== false) return { hasWaited: reply?.waited === true, release, renew };
    }
    release();
    throw deadline.error;
  }
}
