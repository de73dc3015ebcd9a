/**
 * Sends contended transactions to the arbiter. The arbiter commits one only after this node has accepted an *offer* of its
 * result, so this node can always take a transaction back, or knows which record decides it. The arbiter also publishes the
 * transaction's events and messages. If it commits and does not report back, this node repeats them from the offer.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import type { TransactionCounters } from '../../base/counters.ts';
import { assert, indefinite } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { MESSAGE_IDS_LEVEL } from '../../membership/config/feature-level.ts';
import type { Clock } from '../../ports/clock.ts';
import { crashOnAssertion } from '../../ports/fatal-assertion.ts';
import { within } from '../../ports/pause.ts';
import type { Random } from '../../ports/random.ts';
import type { RemotePeer } from '../../replication/peer.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { Contention } from '../contention/contention.ts';
import { POLL_MS } from '../contention/members.ts';
import type { Job } from '../job.ts';
import { PROGRAM_BYTES_MAX } from '../program.ts';
import type { Steps } from '../protocol/steps.ts';
import type { Program } from '../request.ts';
import { type Finished, NOTHING_WRITTEN, type Run, WATCH_CHANGED, withPublication } from '../run-end.ts';
import type { Inquiries, SentRequest } from './inquiries.ts';
import { FORWARD, OFFER } from './rpcs.ts';

export interface ForwarderParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly steps: Steps;
  readonly contention: Contention;
  readonly inquiries: Inquiries;
  readonly counters: TransactionCounters;
}

export type Offer = RequestOf<typeof OFFER>;
type Reply = ReplyOf<typeof FORWARD>;
type KnownReply = Exclude<Reply, { step: 'unknown' }>;

/** The offered run has committed, but the arbiter has not said so. */
interface Unreported<R> {
  readonly step: 'unreported';
  readonly run: Finished<R>;
}

interface Call<R = unknown> {
  readonly job: Job<R>;
  /** Whether every member can tell a repeated message from a new one. */
  readonly repeats: boolean;
  /** The last one that this node has accepted. The earlier ones can no longer commit. */
  offer: Offer | undefined;
  sent?: SentRequest<Reply>;
}

const NO_REPLY: Reply = { step: 'unknown' };
const RETURNED: KnownReply = { step: 'returned' };
/** Further transactions run on this node, so that a slow link queues no more than this. */
const BYTES_IN_FLIGHT_MAX = 4 * 1024 * 1024;

export class Forwarder {
  readonly handlers = [handle(OFFER, (offer) => ({ accepted: this.onOffer(offer) }))];
  readonly steps: Steps;
  readonly #parts: ForwarderParts;
  readonly #calls = new Map<string, Call>();
  /** Unique to this process: the arbiter may still run a call from before a restart. */
  #prefix: string | undefined;
  #bytesInFlight = 0;

  constructor(parts: ForwarderParts) {
    this.#parts = parts;
    this.steps = parts.steps;
  }

  /** The member that should run the transaction; undefined for this node. */
  targetOf(job: Job<unknown>, hashes: readonly number[]): RemotePeer | undefined {
    const { contention } = this.#parts;
    if (!job.mayBeForwarded || !contention.isContended(hashes)) return undefined;
    return contention.members.arbiter;
  }

  /**
   * Forwards a transaction, which happens at most once.
   * @returns undefined if it has had no effect, and never will.
   * @throws KvError, which is definite unless the commit may have happened.
   */
  async run<R>(job: Job<R>, hashes: readonly number[], target: RemotePeer): Promise<Run<R> | undefined> {
    const program = job.takeProgramToForward();
    job.deadline.check();
    const call: Call<R> = { job, repeats: job.featureLevel >= MESSAGE_IDS_LEVEL, offer: undefined };
    const opening = this.#parts.inquiries.open(target);
    if (opening !== undefined) {
      const opened = opening.then(() => RETURNED);
      if ((await this.#await(opened, call, target)) === NO_REPLY) return undefined;
    }
    const reply = await this.#send(call, program.encode(), target)
      .then((reply) => (reply.step === 'unknown' ? this.#withoutReply(call, program) : reply))
      .finally(() => call.sent?.close());
    if (reply.step === 'returned') return undefined;
    if (reply.step === 'unreported') return reply.run;
    if (reply.contended === true) this.#parts.contention.prolong(hashes);
    if (reply.step === 'changed') return WATCH_CHANGED;
    // The offer has covered the result of a run that wrote.
    job.memory?.cover(reply.result.length);
    const run = { ...runOf(program, reply.result), deleted: reply.deleted };
    if (!call.repeats) return run;
    // The publisher learns of the messages, which the arbiter has sent.
    return { ...withPublication(run, job.publisher), publication: undefined };
  }

  /** @returns false if the transaction was taken back or dropped, or its result does not fit in memory. */
  onOffer(offer: Offer): boolean {
    const call = this.#calls.get(offer.call);
    if (call === undefined || call.job.problemOfClient() !== undefined) return false;
    try {
      call.job.memory?.cover(offer.result.length);
    } catch (error) {
      crashOnAssertion(this.#parts.clock, error);
      return false;
    }
    call.offer = offer;
    return true;
  }

  /** Whether the offered run has committed. If not, it never will. @throws KvError, indeterminate. */
  async settle({ id, round }: Offer): Promise<boolean> {
    const record = await this.steps.abort(id).catch((error) => crashOnAssertion(this.#parts.clock, error));
    if (record === undefined)
      throw indefinite('QUORUM_TIMEOUT', 'the node that ran the transaction did not report its commit');
    // If the acceptance was lost, a later round has committed without this transaction.
    return record.state === 'committed' && record.round === round;
  }

  /** @throws KvError, indeterminate. */
  async #withoutReply<R>(call: Call<R>, program: Program<R>): Promise<KnownReply | Unreported<R>> {
    const { job, offer, sent, repeats } = call;
    if (offer === undefined) return RETURNED;
    let run = runOf(program, offer.result);
    if (repeats) {
      const repeatId = { publication: offer.call, isRepeat: true };
      run = { ...withPublication(run, job.publisher), events: offer.events, repeatId };
    }
    try {
      return (await this.settle(offer)) ? { step: 'unreported', run } : RETURNED;
    } catch (error) {
      const reply = await sent!.inquire();
      if (typeof reply === 'string' || reply.step === 'unknown') throw error;
      return reply;
    }
  }

  /** This node accepts offers only until it returns. */
  async #send(call: Call, program: Uint8Array | undefined, target: RemotePeer): Promise<Reply> {
    const { clock, random, counters, inquiries } = this.#parts;
    const { job } = call;
    const keys = [...job.keys.values()];
    const bytes = keys.reduce((sum, key) => sum + key.length, program?.length ?? 0);
    if (
      program === undefined ||
      bytes > Math.min(PROGRAM_BYTES_MAX, BYTES_IN_FLIGHT_MAX - this.#bytesInFlight)
    )
      return RETURNED;
    this.#prefix ??= [Math.floor(clock.wallMs()), random.u32(), random.u32()]
      .map((n) => n.toString(36))
      .join('.');
    const request = {
      call: `${this.#prefix}.${job.number}`,
      program,
      keys,
      watched: Array.from(job.watched, ([name, watch]) => [latin1Bytes(name), watch] as const),
      returnsVersions: job.returnsVersions,
      ...(call.repeats && { repeats: true, mayPublish: job.publisher?.isNext() }),
      timeoutMs: Math.max(1, Math.ceil(job.deadline.remainingMs)),
    };
    assert(!this.#calls.has(request.call), 'an offer belongs to one call');
    counters.forwarded++;
    this.#calls.set(request.call, call);
    this.#bytesInFlight += bytes;
    try {
      call.sent = inquiries.send(target, FORWARD, request, request.timeoutMs + REQUEST_TIMEOUT_MS_MAX);
      const reply = call.sent.reply.catch((error) => {
        crashOnAssertion(clock, error);
        return NO_REPLY;
      });
      return await this.#await(reply, call, target);
    } finally {
      this.#calls.delete(request.call);
      this.#bytesInFlight -= bytes;
    }
  }

  /** Waits while the target answers. After an offer that goes beyond the deadline, because an abort would hit its whole batch. */
  async #await(reply: Promise<Reply>, call: Call, target: RemotePeer): Promise<Reply> {
    const { clock, contention } = this.#parts;
    const remainingMs = () => (call.offer === undefined ? call.job.deadline.remainingMs : Infinity);
    let ending = reply;
    while ((await within(clock, Math.min(POLL_MS, remainingMs()), ending)) === undefined) {
      if (remainingMs() <= 0) return NO_REPLY;
      const probe = contention.members.isAnswering(target);
      ending = Promise.race([ending, probe.then((isAnswering) => (isAnswering ? reply : NO_REPLY))]);
    }
    return ending;
  }
}

function runOf<R>(program: Program<R>, result: Uint8Array): Finished<R> {
  return {
    kind: 'finished',
    writes: NOTHING_WRITTEN,
    outcome: () => ({ isCommitted: true, result: program.decodeResult(result) }),
  };
}
