/** The blocking commands of one node (`src/docs/notify.md`): admits them, counts their memory, and ends them at shutdown. */

import { BLOCKING_COUNTERS, newCounters } from '../../../base/counters.ts';
import { definite, type KvError, stoppingError } from '../../../base/errors.ts';
import { type Membership, membershipProblem, requireMembership } from '../../../membership/availability.ts';
import { within } from '../../../ports/pause.ts';
import type { Collections } from '../../../service/execution/collections.ts';
import type { Transactions } from '../../../transactions/transactions.ts';
import type { RpcHandler } from '../../../wire/peer-rpc.ts';
import { type BarrierParts, Barriers } from './barriers.ts';
import { type BlockedCaller, BlockedCommand } from './blocked-command.ts';
import { type BlockRequest, Invocations, type SharedInvocation } from './invocations.ts';
import { OwnSteps } from './own-steps.ts';
import { PeerInterests, type PeerInterestsParts } from './peer-interests.ts';
import { Returns, type ReturnsParts } from './returns.ts';
import { lineBytesOf, WaitedKeys, type WaitedKeysParts } from './waited-keys.ts';
import { type Blocked, Waiter, type WaiterParts } from './waiter.ts';

export interface BlockingOptions
  extends Pick<ReturnsParts, 'clock' | 'hybridClock' | 'flushFences' | 'log' | 'memory'>,
    Pick<BarrierParts, 'hasher' | 'roundTrips'>,
    Pick<PeerInterestsParts, 'peers' | 'links'>,
    Pick<WaitedKeysParts, 'subscriptions'> {
  readonly transactions: Pick<Transactions, 'run'>;
  readonly collections: Collections;
  readonly placement: () => Membership;
}

/** What a waiter counts against the memory budget, besides its lines. */
interface Charge {
  readonly shared: SharedInvocation;
  ownBytes: number;
}

/** The measured memory of a waiter with its request, and of its place in each line. */
const WAITER_BYTES = 1216;
const PLACE_BYTES = 32;

export class Blocking {
  readonly counts = newCounters(BLOCKING_COUNTERS);
  readonly barriers: Barriers;
  readonly handlers: readonly RpcHandler[];
  readonly #interests: PeerInterests;
  readonly #options: BlockingOptions;
  readonly #parts: WaiterParts;
  readonly #invocations: Invocations;
  readonly #waiters = new Map<Waiter, Charge>();
  /** Set once the node is stopping. */
  #onDrained: (() => void) | undefined;

  constructor(options: BlockingOptions) {
    const { clock, memory, transactions } = options;
    const { counts } = this;
    const steps = new OwnSteps(transactions, memory.nodeAccount);
    this.#options = options;
    this.#invocations = new Invocations(memory, (command) => {
      requireMembership(options.placement());
      return options.collections.settingsFor(command);
    });
    const keys = new WaitedKeys({
      ...options,
      steps,
      tagOf: (key) => this.barriers.tagOf(key),
      onInterest: (tag) => this.#interests.onOwnChange(tag),
    });
    this.#interests = new PeerInterests(options, keys);
    this.barriers = new Barriers({ ...options, counts }, keys, this.#interests);
    this.handlers = [this.#interests.handler, this.barriers.handler];
    this.#parts = {
      clock,
      counts,
      keys,
      returns: new Returns({ ...options, steps, counts }),
      onPinned: (waiter) => this.#onPinned(waiter),
      onReleased: (waiter) => this.#release(waiter),
    };
  }

  get isStopping(): boolean {
    return this.#onDrained !== undefined;
  }

  /** The distinct keys that commands wait for, and those among them that a command needs to exist. */
  countKeys(): { all: number; needed: number } {
    const [all, needed] = [new Set<string>(), new Set<string>()];
    for (const waiter of this.#waiters.keys())
      for (const key of waiter.storedKeys) {
        all.add(key);
        if (waiter.needsKeys) needed.add(key);
      }
    return { all: all.size, needed: needed.size };
  }

  /** See `ServiceSession.block`. */
  open(caller: BlockedCaller, request: BlockRequest): Blocked | undefined {
    const shared = this.#invocations.parse(request);
    if (shared === undefined) return undefined;
    const { wait } = shared.invocation;
    const command = new BlockedCommand(caller, shared.invocation);
    const waiterBytes = WAITER_BYTES + wait.sources.length * PLACE_BYTES;
    // Its invocation and its lines may all be new.
    const newBytes = shared.bytes + linesBytesOf(shared);
    const problem = command.accessProblem() ?? this.#admissionProblem(waiterBytes + newBytes);
    if (problem !== undefined) throw problem;
    // A waiter that pins its arguments gets an invocation of its own, and opens its lines only then.
    const ownBytes = waiterBytes + (wait.pin === undefined ? 0 : newBytes);
    const waiter = new Waiter(command, this.#parts);
    this.#waiters.set(waiter, { shared, ownBytes });
    this.#invocations.retain(shared);
    this.#options.memory.addBlocked(ownBytes);
    return waiter;
  }

  onTick(nowMs: number): void {
    this.#parts.keys.onTick(nowMs);
    this.#interests.onTick();
    if (this.#waiters.size === 0) return;
    const problem = membershipProblem(this.#options.placement());
    if (problem !== undefined) this.#cancelAll(problem);
    for (const waiter of this.#waiters.keys()) waiter.onTick();
  }

  /** For a graceful shutdown. A pop that is still undecided after `timeoutMs` is delivered in doubt. */
  async close(timeoutMs: number): Promise<void> {
    const drained = new Promise<void>((resolve) => {
      this.#onDrained = resolve;
    });
    this.#cancelAll(stoppingError());
    if (this.#waiters.size > 0) await within(this.#options.clock, timeoutMs, drained);
    for (const waiter of this.#waiters.keys()) waiter.abandon();
    this.#parts.returns.stop();
  }

  #admissionProblem(bytes: number): KvError | undefined {
    if (this.isStopping) return stoppingError();
    if (this.#options.memory.ledger.mayBlock(bytes)) return undefined;
    return definite(
      'BUSY',
      'this node has no memory for another blocked command; try another node, or raise --max-memory',
    );
  }

  #cancelAll(error: KvError): void {
    for (const waiter of this.#waiters.keys()) waiter.cancel(error);
  }

  #onPinned(waiter: Waiter): void {
    const charge = this.#waiters.get(waiter)!;
    const reservedBytes = linesBytesOf(charge.shared);
    charge.ownBytes -= reservedBytes;
    this.#options.memory.addBlocked(-reservedBytes);
  }

  #release(waiter: Waiter): void {
    const { shared, ownBytes } = this.#waiters.get(waiter)!;
    this.#invocations.release(shared);
    this.#options.memory.addBlocked(-ownBytes);
    this.#waiters.delete(waiter);
    if (this.#waiters.size === 0) this.#onDrained?.();
  }
}

function linesBytesOf({ invocation }: SharedInvocation): number {
  return invocation.wait.sources.reduce((bytes, { key }) => bytes + lineBytesOf(key), 0);
}
