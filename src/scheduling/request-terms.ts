/**
 * On whose behalf a request runs, whether it has been admitted, and which of its waits count against its timeout.
 * `src/docs/waits.md` explains those waits.
 *
 * A gateway creates the terms, usually once per connection. Every responder, operation and job of the request has the same object, or
 * one that a method here derives from it, so a wrapper cannot lose a part. The timeout's length is not a term: it differs from step to
 * step, and each call takes it as an argument.
 */
import { FLOAT_ZERO } from '../base/float-zero.ts';
import { FROM_NODE, type Origin } from '../base/origin.ts';
import type { MemoryAccount } from './memory/account.ts';

export type Wait =
  /** For a transaction that holds or has claimed the key, or for the removal of a hash's expired fields. */
  | 'held key'
  | 'memory'
  /** For replicas that answer slowly, or behind earlier batches on the key that succeed. */
  | 'slow replicas'
  /** The request's own work, such as a large transaction, and the queue for it. */
  | 'long work';

/** For each kind of timeout, the waits that do not count against it. */
const FREE_WAITS = {
  /** The client has chosen it, or the request is the node's own. */
  chosen: [],
  /** A transaction that was given none, although its client could have chosen one. */
  default: ['long work'],
  /** The library's default, which it marks with the flag PATIENT, and the attempts of a blocking command. */
  patient: ['held key', 'long work'],
  /** Redis, and HTTP without `timeout`. */
  none: ['held key', 'memory', 'slow replicas', 'long work'],
  /** Another node has sent the request. It returns there instead of waiting long for a held key, because only that node knows its client. */
  forwarded: [],
  /** The retry of a forwarded batch, one of whose clients has no timeout. */
  retry: ['memory', 'slow replicas'],
} as const satisfies Record<string, readonly Wait[]>;

export type TimeoutKind = keyof typeof FREE_WAITS;

export type Stage =
  /** It has not passed the admission line, so the load limit may shed it. */
  | 'new'
  | 'admitted'
  /** It starts on a full node too. A transaction bounds its own steps, and no new one starts meanwhile. */
  | 'transaction step';

type AnyAccount = MemoryAccount | undefined;

interface Fields<Account extends AnyAccount> {
  readonly origin: Origin;
  readonly account: Account;
  readonly timeout: TimeoutKind;
  readonly stage: Stage;
  readonly replyIndex: number;
  readonly waitedMs: number;
  readonly passesLoad: boolean;
}

export class RequestTerms<Account extends AnyAccount = AnyAccount> implements Fields<Account> {
  readonly origin: Origin;
  /** It pays for the request's memory, and knows whether the client is still there. Undefined for the node's own requests. */
  readonly account: Account;
  readonly timeout: TimeoutKind;
  readonly stage: Stage;
  /**
   * The place of its reply among the client's replies, or 0 if they have no order. An account's waiters are served in this order.
   * Only a pooled entry of a Redis pipeline changes it, between two commands.
   */
  replyIndex: number;
  /** How long a native request has waited in its gateway. The coordinator and a transaction take this from the timeout that they are given. */
  readonly waitedMs: number;
  /** The request runs while clients get `LOADING`. It must be the restore's own, or give no key a new value. */
  readonly passesLoad: boolean;

  constructor(
    origin: Origin,
    account: Account,
    timeout: TimeoutKind,
    stage: Stage,
    replyIndex = 0,
    waitedMs = FLOAT_ZERO,
    passesLoad = false,
  ) {
    this.origin = origin;
    this.account = account;
    this.timeout = timeout;
    this.stage = stage;
    this.replyIndex = replyIndex;
    this.waitedMs = waitedMs;
    this.passesLoad = passesLoad;
  }

  /** Whether this wait counts against the request's timeout. */
  counts(wait: Wait): boolean {
    return !(FREE_WAITS[this.timeout] as readonly Wait[]).includes(wait);
  }

  with<Other extends AnyAccount = Account>({
    origin = this.origin,
    account,
    timeout = this.timeout,
    stage = this.stage,
    replyIndex = this.replyIndex,
    waitedMs = this.waitedMs,
    passesLoad = this.passesLoad,
  }: Partial<Fields<Other>>): RequestTerms<Other> {
    return new RequestTerms(
      origin,
      (account ?? this.account) as Other,
      timeout,
      stage,
      replyIndex,
      waitedMs,
      passesLoad,
    );
  }

  /** The same terms, with this account if they have none. */
  orAccount(account: MemoryAccount): Payer {
    return this.account === undefined ? this.with({ account }) : (this as Payer);
  }

  /** For a step that the load limit must not shed, because the request has started already. */
  admitted(): RequestTerms<Account> {
    return this.stage === 'new' ? this.with({ stage: 'admitted' }) : this;
  }

  /** For a step whose timeout is what remains until the request's deadline, and so excludes the gateway's wait already. */
  resumed(): RequestTerms<Account> {
    return (this.waitedMs === 0 ? this : this.with({ waitedMs: 0 })).admitted();
  }

  /** The metrics count a step as the node's own request, and the transaction as its client's. */
  forTransactionStep(): RequestTerms<Account> {
    if (this.stage === 'transaction step') return this;
    return new RequestTerms(
      FROM_NODE,
      this.account,
      this.timeout,
      'transaction step',
      0,
      FLOAT_ZERO,
      this.passesLoad,
    );
  }
}

/** The terms of a request that can reserve memory. */
export type Payer = RequestTerms<MemoryAccount>;

/** For the node's own requests. */
export const NODE_TERMS = new RequestTerms(FROM_NODE, undefined, 'chosen', 'admitted');

/** For the node's requests that only repair or clean up keys, and so must go on during a load. */
export const MAINTENANCE_TERMS = NODE_TERMS.with({ passesLoad: true });
