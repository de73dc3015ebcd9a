/** The blocking commands of one node (`src/docs/blocking.md`): admits them, counts their memory, and ends them at shutdown. */
import { latin1 } from '../../base/bytes.js';
import { BLOCKING_COUNTERS, newCounters } from '../../base/counters.js';
import { definite, type KvError, stoppingError } from '../../base/errors.js';
import { TRANSACTION_KEYS_MAX } from '../../base/limits.js';
import { type Availability, membershipProblem, requireFeature } from '../../membership/availability.js';
import { COLLECTIONS_LEVEL } from '../../membership/config/feature-level.js';
import type { CollectionCommand } from '../../ops/collections/command.js';
import { requireArity } from '../../ops/collections/operations.js';
import { within } from '../../ports/pause.js';
import type { Transactions } from '../../transactions/transactions.js';
import { accessByKeyOf } from '../access/key-access.js';
import type { Collections } from '../collections.js';
import { type BlockedCaller, BlockedCommand, type Invocation, type ReplyFormat } from './blocked-command.js';
import { OwnSteps } from './own-steps.js';
import { Returns, type ReturnsParts } from './returns.js';
import { WaitedKeys, type WaitedKeysParts } from './waited-keys.js';
import { type Blocked, Waiter, type WaiterParts } from './waiter.js';

export interface BlockingOptions
  extends Pick<ReturnsParts, 'clock' | 'log' | 'memory'>,
    Pick<WaitedKeysParts, 'subscriptions'> {
  readonly transactions: Pick<Transactions, 'run'>;
  readonly collections: Collections;
  readonly placement: () => Availability;
}

export interface BlockRequest extends ReplyFormat {
  readonly command: CollectionCommand;
  readonly args: readonly Uint8Array[];
}

/** The estimated memory of a waiter, and of a key that no other waits for, without the arguments. */
const WAITER_BYTES = 2048;
const SOURCE_BYTES = 2048;
/** An argument is kept as given, and a key also in its stored form and in the subscriptions. */
const ARGUMENT_COPIES = 3;
/** A key and an id for each stream, and the options. */
const ARGUMENTS_MAX = 2 * TRANSACTION_KEYS_MAX + 16;

export class Blocking {
  readonly counts = newCounters(BLOCKING_COUNTERS);
  readonly #options: BlockingOptions;
  readonly #parts: WaiterParts;
  /** With their memory. */
  readonly #waiters = new Map<Waiter, number>();
  /** Set once the node is stopping. */
  #onDrained: (() => void) | undefined;

  constructor(options: BlockingOptions) {
    const { clock, memory, transactions } = options;
    const { counts } = this;
    const steps = new OwnSteps(transactions, memory.nodeAccount);
    this.#options = options;
    this.#parts = {
      clock,
      counts,
      keys: new WaitedKeys({ ...options, steps }),
      returns: new Returns({ ...options, steps, counts }),
      onReleased: (waiter) => this.#release(waiter),
    };
  }

  get isStopping(): boolean {
    return this.#onDrained !== undefined;
  }

  /** See `ServiceSession.block`. */
  open(caller: BlockedCaller, request: BlockRequest): Blocked | undefined {
    const invocation = this.#parse(request);
    if (invocation === undefined) return undefined;
    const command = new BlockedCommand(caller, invocation);
    const bytes = bytesOf(invocation);
    const problem = command.accessProblem() ?? this.#admissionProblem(bytes);
    if (problem !== undefined) throw problem;
    const waiter = new Waiter(command, this.#parts);
    this.#waiters.set(waiter, bytes);
    this.#options.memory.addBlocked(bytes);
    return waiter;
  }

  onTick(nowMs: number): void {
    this.#parts.keys.onTick(nowMs);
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

  #parse({ command, args: given, ...format }: BlockRequest): Invocation | undefined {
    if (command.wait === undefined) return undefined;
    requireArity(command, given.length);
    // Parsing is outside the work budget.
    if (given.length > ARGUMENTS_MAX) throw tooManyKeys();
    const args = given.map((arg) => latin1(arg));
    const wait = command.wait(args);
    if (wait === undefined) return undefined;
    if (wait.sources.length > TRANSACTION_KEYS_MAX) throw tooManyKeys();
    const { placement, collections } = this.#options;
    requireFeature('blocking commands', COLLECTIONS_LEVEL, placement());
    const settings = { ...collections.settingsFor(command), ...format };
    return { command, args, wait, settings, accessByKey: accessByKeyOf(command, given) };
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

  #release(waiter: Waiter): void {
    this.#options.memory.addBlocked(-this.#waiters.get(waiter)!);
    this.#waiters.delete(waiter);
    if (this.#waiters.size === 0) this.#onDrained?.();
  }
}

function bytesOf({ args, wait }: Invocation): number {
  const argumentBytes = args.reduce((sum, arg) => sum + arg.length, 0);
  return WAITER_BYTES + wait.sources.length * SOURCE_BYTES + ARGUMENT_COPIES * argumentBytes;
}

function tooManyKeys(): KvError {
  return definite('TOO_LARGE', `a command that can block may name at most ${TRANSACTION_KEYS_MAX} keys`);
}
