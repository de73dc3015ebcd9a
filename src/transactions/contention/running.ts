/**
 * The attempts that this node coordinates or finishes, and what the other members say of theirs. An attempt is *running* until it has
 * *ended*: others may then resolve the keys that they need. It is *releasing* for as long as its cleanup makes progress after that.
 */
import { latin1 } from '../../base/bytes.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import { sharedCall } from '../../base/shared-call.ts';
import type { Clock } from '../../ports/clock.ts';
import { pause, within } from '../../ports/pause.ts';
import type { RemotePeer } from '../../replication/peer.ts';
import type { ReplyOf } from '../../wire/peer-rpc.ts';
import type { TransactionId } from '../protocol/intent.ts';
import type { Holder } from '../protocol/steps.ts';
import { type Members, POLL_MS } from './members.ts';
import type { CONTEND } from './rpcs.ts';

type Reply = ReplyOf<typeof CONTEND>;

/** An abort of a long attempt wastes much, so a request bears its coordinator's silence this many times longer. */
const LONG_PATIENCES = 2;
/** A cleanup that has released no key for this many times the patience has stalled. */
const STALLED_PATIENCES = 2;
const LONG_ATTEMPTS_MAX = 256;
const SILENT_POLL_MS = 50;

export class Running {
  readonly #clock: Clock;
  readonly #members: Members;
  readonly #isReserved: (id: TransactionId) => boolean;
  /** All maps are by id in Latin-1, and all times are monotonic. */
  readonly #own = new Map<string, { readonly ended: Promise<unknown>; readonly sinceMs: number }>();
  readonly #releasing = new Map<string, { readonly done: Promise<unknown>; progressMs: number }>();
  readonly #awaited = new Map<string, Promise<boolean>>();
  readonly #sought = new Map<string, Promise<boolean>>();
  /** The attempts that their coordinators have reported as long. */
  readonly #long = new RecencyMap<string, { readonly peer: RemotePeer; readonly heardMs: number }>();

  /** @param isReserved whether the id waits for a future attempt. Its record is not abandoned. */
  constructor(clock: Clock, members: Members, isReserved: (id: TransactionId) => boolean) {
    this.#isReserved = isReserved;
    this.#clock = clock;
    this.#members = members;
  }

  /** Resolves when the present attempts have ended, and the present cleanups are over. */
  get allEnded(): Promise<unknown> | undefined {
    const cleanUps = () => Promise.all(Array.from(this.#releasing.values(), ({ done }) => done));
    if (this.#own.size + this.#releasing.size === 0) return undefined;
    return Promise.all(Array.from(this.#own.values(), ({ ended }) => ended)).then(cleanUps);
  }

  /** @param ended never rejects. */
  add(id: TransactionId, ended: Promise<unknown>): void {
    const name = latin1(id);
    this.#own.set(name, {
      ended: ended.then(() => this.#own.delete(name)),
      sinceMs: this.#clock.monotonicMs(),
    });
  }

  /** This node releases the keys of a decided attempt until `released` settles. Call it before the attempt ends. */
  addReleasing(id: TransactionId, released: Promise<unknown>): void {
    const name = latin1(id);
    const forget = () => this.#releasing.delete(name);
    this.#releasing.set(name, { done: released.then(forget, forget), progressMs: this.#clock.monotonicMs() });
  }

  /** A step has released one of the attempt's keys, or has found it released. */
  onReleased(id: TransactionId): void {
    const releasing = this.#releasing.size === 0 ? undefined : this.#releasing.get(latin1(id));
    if (releasing !== undefined) releasing.progressMs = this.#clock.monotonicMs();
  }

  /** @returns true once the attempt has ended and cleaned up; false if its keys are left to those who need them. */
  awaitEnd({ id, coordinator }: Holder): Promise<boolean> {
    const name = latin1(id);
    if (coordinator === this.#members.ownName)
      return this.#own.get(name)?.ended.then(() => !this.#releasing.has(name)) ?? Promise.resolve(false);
    return sharedCall(this.#awaited, name, () => this.#poll(id, coordinator));
  }

  /** Whether some member runs the attempt, or releases its keys. Nobody waits for the answer, so it bears a long silence. */
  async isRunningAnywhere(id: TransactionId): Promise<boolean> {
    const name = latin1(id);
    if (this.#own.has(name) || this.#isReleasing(name) || this.#isReserved(id)) return true;
    return sharedCall(this.#sought, name, async () => {
      const isAtWork = async (peer: RemotePeer): Promise<boolean> => {
        const reply = await this.#ask(peer, id);
        if (reply === undefined) return this.#maySimplyBeBusy(peer, name, REQUEST_TIMEOUT_MS_MAX);
        return reply.state === 'running' || reply.releasing === true;
      };
      return (await Promise.all(this.#members.live.map(isAtWork))).includes(true);
    });
  }

  async onAwait(id: TransactionId): Promise<Reply> {
    const name = latin1(id);
    const own = this.#own.get(name);
    if (own === undefined && this.#isReserved(id)) return { state: 'running' };
    const ended = own?.ended.then(() => true);
    if (ended !== undefined && !(await within(this.#clock, POLL_MS, ended))) {
      const isLong = this.#clock.monotonicMs() - own!.sinceMs >= this.#members.patienceMs;
      return isLong ? { state: 'running', long: true } : { state: 'running' };
    }
    if (this.#isReleasing(name)) return { state: 'unknown', releasing: true };
    return { state: own === undefined ? 'unknown' : 'ended' };
  }

  #isReleasing(name: string): boolean {
    const progressMs = this.#releasing.get(name)?.progressMs ?? Number.NEGATIVE_INFINITY;
    return this.#clock.monotonicMs() - progressMs < STALLED_PATIENCES * this.#members.patienceMs;
  }

  async #poll(id: TransactionId, coordinator: string): Promise<boolean> {
    for (;;) {
      const peer = this.#members.named(coordinator);
      if (peer === undefined) return false;
      const reply = await this.#ask(peer, id);
      if (reply !== undefined) {
        if (reply.state !== 'running') return reply.state === 'ended';
      } else if (this.#maySimplyBeBusy(peer, latin1(id), LONG_PATIENCES * this.#members.patienceMs))
        await pause(this.#clock, SILENT_POLL_MS);
      else return false;
    }
  }

  async #ask(peer: RemotePeer, id: TransactionId): Promise<Reply | undefined> {
    const reply = await this.#members.ask(peer, { step: 'await', id });
    if (reply?.long === true) this.#long.set(latin1(id), { peer, heardMs: this.#clock.monotonicMs() });
    if (this.#long.size > LONG_ATTEMPTS_MAX) this.#long.delete(this.#long.oldest!.key);
    return reply;
  }

  /** For a member that has not answered in time. While it answers other requests, this one may be queued behind its bulk traffic. */
  #maySimplyBeBusy(peer: RemotePeer, name: string, silenceMsMax: number): boolean {
    const long = this.#long.get(name);
    if (long?.peer !== peer || peer.replyTimes.unansweredMs >= silenceMsMax) return false;
    return this.#clock.monotonicMs() - long.heardMs < REQUEST_TIMEOUT_MS_MAX;
  }
}
