/**
 * The coordinator's check of whether a request with a legacy id has already taken effect, and with which reply
 * (`src/docs/atomic-operations.md`). Several coordinators may attempt the same request without the client learning any
 * outcome.
 *
 * Each attempt is announced to a replica before that replica promises its ballot. So of two attempts that obtain
 * majorities, at least one sees the other:
 *
 * - A lower ballot can no longer be accepted by the replicas that promised this one. It took effect if a majority
 *   accepted its record. It did not if more than N − majority never accepted it, and this attempt then runs. Otherwise
 *   the outcome is indeterminate.
 * - A higher ballot wins, and this attempt reports an indeterminate outcome.
 *
 * Replicas keep attempts in memory only. So a replica counts only if its table covers the whole time since the client
 * first sent the request. That applies to a first attempt too: the client may have retried elsewhere while it waited
 * here.
 */

import { majority } from '../membership/config/cluster-config.js';
import type { LegacyId } from '../replication/legacy-hooks.js';
import type { RemotePeer, ReplicaPeer } from '../replication/peer.js';
import type { AcceptanceStatus, Acceptor } from '../replication/replica/acceptor.js';
import type { KeyRef } from '../ring/key-ref.js';
import { slotOf } from '../ring/slot.js';
import { isAbove, type Version } from '../version/version.js';
import { writeBody } from '../wire/body.js';
import type { PeerRpc } from '../wire/peer-rpc.js';
import { type Attempt, type AttemptTable, textOf } from './attempt-table.js';
import { CALL_FATE, CALL_NOTE } from './rpcs.js';

/** The local replica. */
export interface LegacyReplica extends Pick<Acceptor, 'acceptanceStatusOf'> {
  readonly attempts: AttemptTable;
}

type SentRequest = Pick<LegacyId, 'sentMs' | 'isRetry'>;

/**
 * The decision for one request. `done`: an earlier attempt took effect. `open`: the outcome of another attempt is
 * indeterminate. `other`: the id was already used for a different operation.
 */
export type Verdict =
  | { readonly kind: 'run' }
  | { readonly kind: 'done'; readonly version: Version; readonly answer: Uint8Array }
  | { readonly kind: 'open' }
  /** Too few replicas can rule out that a retry ran while this first attempt waited. This attempt does not run. */
  | { readonly kind: 'late' }
  | { readonly kind: 'other' };

/** One replica's response to the announcement. */
interface Report {
  /** Since when its table covers all attempts, by this node's monotonic clock. */
  readonly coveredSinceMs: number;
  /** The other attempts, per request. */
  readonly attempts: readonly (readonly Attempt[])[];
  /** Acceptance status by version, for those queried so far. */
  readonly statuses: Map<string, AcceptanceStatus | 'asked'>;
}

const TIMEOUT_MS = 1000;
/** The request id of a message that needs no reply. */
const NO_REPLY = 0;
/** The allowance for a retry's time in transit, which the age reported by its client does not include. */
const LATE_MS_MAX = 2000;

export class AttemptCheck {
  readonly #replica: LegacyReplica;
  readonly #onReply: () => void;
  #requests: readonly Uint8Array[] = [];
  #key!: KeyRef;
  #ballot!: Version;
  #owners: readonly ReplicaPeer[] = [];
  #reports: (Report | undefined)[] = [];
  /**
   * Per replica, the id of the latest announcement. Responses to earlier ones predate its current promise, and are
   * dropped.
   */
  #queryIds: number[] = [];
  #lastQueryId = 0;
  /** This batch's earlier ballots, which are known to be dead. */
  readonly #dead = new Set<string>();

  /** @param onReply called when a replica has responded. */
  constructor(replica: LegacyReplica, onReply: () => void) {
    this.#replica = replica;
    this.#onReply = onReply;
  }

  /** Ends the check. Late responses are dropped. */
  reset(): void {
    this.#queryIds = [];
    this.#dead.clear();
    this.#requests = [];
    this.mayHaveOtherAttempts = false;
  }

  /** Another attempt may have reached a replica, so the batch must write a record even if it changes nothing. */
  mayHaveOtherAttempts = false;

  get hasRequests(): boolean {
    return this.#requests.length > 0;
  }

  /** Starts the check for a new ballot. */
  begin(requests: readonly Uint8Array[], key: KeyRef, ballot: Version, owners: readonly ReplicaPeer[]): void {
    this.#requests = requests;
    this.mayHaveOtherAttempts = false;
    this.#key = key;
    this.#ballot = ballot;
    this.#owners = owners;
    this.#reports = owners.map(() => undefined);
    this.#queryIds = owners.map(() => 0);
  }

  /** Announces the attempt to a replica, which reports other attempts. Call it just before every promise request. */
  announce(replica: number): void {
    if (!this.hasRequests) return;
    const [peer, ballot, requests] = [this.#owners[replica]!, this.#ballot, this.#requests];
    const slot = slotOf(this.#key.hashHi);
    const queryId = ++this.#lastQueryId;
    this.#queryIds[replica] = queryId;
    this.#reports[replica] = undefined;
    if (peer.isSelf) {
      const known = this.#replica.attempts;
      known.record({ slot, ballot, requests, replicas: this.#owners.length });
      this.#reports[replica] = this.#makeReport(known.coverageMs(slot), attemptsOf(known, requests, ballot));
    } else if (peer.isLive)
      this.#ask(
        replica,
        CALL_NOTE,
        { ballot, calls: requests, slot, replicas: this.#owners.length },
        (answer) => {
          this.#reports[replica] = this.#makeReport(answer?.knownFor ?? 0, answer?.tries ?? []);
        },
      );
  }

  /** Sends the requests' replies to the replicas. Call it just before proposing the record. */
  announceReplies(replies: readonly (Uint8Array | undefined)[]): void {
    if (!this.hasRequests) return;
    const slot = slotOf(this.#key.hashHi);
    const [ballot, requests, replicas] = [this.#ballot, this.#requests, this.#owners.length];
    const body = CALL_NOTE.request.write({ ballot, calls: requests, slot, answers: replies, replicas });
    for (const peer of this.#owners) {
      if (peer.isSelf) this.#replica.attempts.record({ slot, ballot, requests, replies, replicas });
      else if (peer.isLive) writeBody(peer.outbox, CALL_NOTE.type, NO_REPLY, body);
    }
  }

  /** The current ballot will never be committed. */
  onDead(): void {
    if (this.hasRequests) this.#dead.add(textOf(this.#ballot));
  }

  /**
   * The verdict for each request; undefined if more responses are needed.
   * @param promised whether the replica with this index has promised the ballot.
   * @param isLast no further promise will arrive.
   */
  judge(
    promised: (replica: number) => boolean,
    isLast: boolean,
    requests: readonly SentRequest[],
  ): readonly Verdict[] | undefined {
    const replicaIndexes = this.#owners.map((_, replica) => replica).filter(promised);
    const pendingReports = replicaIndexes.map((replica) => this.#reports[replica]);
    if (pendingReports.includes(undefined)) return undefined;
    const reports = pendingReports as readonly Report[];
    const enough = this.#owners.length - majority(this.#owners.length) + 1;
    const isCovered = ({ sentMs, isRetry }: SentRequest): boolean => {
      const firstMs = sentMs - (isRetry ? LATE_MS_MAX : 0);
      return reports.filter(({ coveredSinceMs }) => coveredSinceMs <= firstMs).length >= enough;
    };
    // An earlier attempt that has reached no replica yet may still arrive. It must find this one recorded.
    if (requests.some(({ isRetry }) => isRetry)) this.mayHaveOtherAttempts = true;
    const verdicts: Verdict[] = [];
    let isWaiting = false;
    for (const [i, request] of requests.entries()) {
      const verdict = this.#judgeOne(i, replicaIndexes, reports);
      if (verdict === undefined) isWaiting = true;
      // Too many replicas may have forgotten another attempt.
      else if (verdict.kind === 'run' && !isCovered(request))
        verdicts.push({ kind: request.isRetry ? 'open' : 'late' });
      else verdicts.push(verdict);
    }
    if (isWaiting) return undefined;
    return isLast || !verdicts.some(({ kind }) => kind === 'open' || kind === 'late') ? verdicts : undefined;
  }

  #judgeOne(
    request: number,
    replicaIndexes: readonly number[],
    reports: readonly Report[],
  ): Verdict | undefined {
    if (reports.every((report) => (report.attempts[request]?.length ?? 0) === 0)) return { kind: 'run' };
    const attempts = reports.flatMap((report) => report.attempts[request] ?? []);
    if (attempts.some(({ isIdReused }) => isIdReused)) return { kind: 'other' };
    const ballots = new Map<string, Attempt>();
    for (const each of attempts) if (!this.#dead.has(textOf(each))) ballots.set(textOf(each), each);
    if (ballots.size > 0) this.mayHaveOtherAttempts = true;
    let [isPending, isIndeterminate] = [false, false];
    // Newest first. An attempt that was only proposed proves nothing about earlier ones: they may have been committed since.
    for (const [text, version] of [...ballots].sort(([, a], [, b]) => (isAbove(a, b) ? -1 : 1))) {
      if (isAbove(version, this.#ballot)) {
        isIndeterminate = true;
        continue;
      }
      const statuses = replicaIndexes.map((replica, i) =>
        this.#acceptanceStatusOf(replica, reports[i]!, version, text),
      );
      const count = (status: AcceptanceStatus): number => statuses.filter((each) => each === status).length;
      // Use the larger replica count: acceptance by one of two does not become a majority because N has since dropped
      // to one.
      const replicas = Math.max(version.replicas, this.#owners.length);
      const needed = majority(replicas);
      const answer = this.#replyOf(request, text);
      if (count('taken') >= needed) {
        if (answer !== undefined && answer.length > 0) return { kind: 'done', version, answer };
        // The request was in that batch, but was not executed there.
        if (answer !== undefined) continue;
        isIndeterminate = true;
        break;
      }
      if (count('never') < replicas - needed + 1) {
        if (statuses.includes('asked')) isPending = true;
        else isIndeterminate = true;
        break;
      }
    }
    if (isPending) return undefined;
    return { kind: isIndeterminate ? 'open' : 'run' };
  }

  /** The reply that an attempt announced before proposing, if any replica has it. */
  #replyOf(request: number, text: string): Uint8Array | undefined {
    for (const report of this.#reports) {
      const answer = report?.attempts[request]?.find((each) => textOf(each) === text)?.reply;
      if (answer !== undefined) return answer;
    }
    return undefined;
  }

  /**
   * Queries the replica on first use. Its response also refreshes the attempts, whose replies may have been announced
   * since.
   */
  #acceptanceStatusOf(
    replica: number,
    report: Report,
    version: Version,
    text: string,
  ): AcceptanceStatus | 'asked' {
    const known = report.statuses.get(text);
    if (known !== undefined) return known;
    const peer = this.#owners[replica]!;
    const key = this.#key;
    if (peer.isSelf) {
      const status = this.#replica.acceptanceStatusOf(key, version.time, version.node);
      report.statuses.set(text, status);
      this.#reports[replica] = {
        ...report,
        attempts: attemptsOf(this.#replica.attempts, this.#requests, this.#ballot),
      };
      return status;
    }
    report.statuses.set(text, 'asked');
    const body = {
      ...{ ballot: this.#ballot, calls: this.#requests, version },
      ...{ slot: slotOf(key.hashHi), key: key.key(), hash: [key.hashHi, key.hashLo] },
    };
    this.#ask(replica, CALL_FATE, body, (answer) => {
      report.statuses.set(text, answer?.fate ?? 'unsure');
      if (answer !== undefined) this.#reports[replica] = { ...report, attempts: answer.tries ?? [] };
    });
    return 'asked';
  }

  #makeReport(coverageMs: number, attempts: Report['attempts']): Report {
    return { coveredSinceMs: this.#replica.attempts.nowMs - coverageMs, attempts, statuses: new Map() };
  }

  /** @param onResponse not called if a newer announcement has been sent to the replica. */
  #ask<Q, R>(
    replica: number,
    rpc: PeerRpc<Q, R>,
    request: NoInfer<Q>,
    onResponse: (answer: R | undefined) => void,
  ): void {
    const queryId = this.#queryIds[replica];
    const end = (answer: R | undefined): void => {
      if (queryId !== this.#queryIds[replica]) return;
      onResponse(answer);
      this.#onReply();
    };
    (this.#owners[replica] as RemotePeer).call(rpc, request, TIMEOUT_MS).then(end, () => end(undefined));
  }
}

function attemptsOf(
  known: AttemptTable,
  requests: readonly Uint8Array[],
  ballot: Version,
): Report['attempts'] {
  return requests.map((request) => known.attemptsOf(request, ballot));
}
