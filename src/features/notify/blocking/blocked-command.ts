/** One client's blocking command: its arguments, its access, and its runs on a transaction's view. Keys are user keys in Latin-1. */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { storedKey } from '../../../base/databases.ts';
import type { KvError } from '../../../base/errors.ts';
import { typeOf } from '../../../collections/collection.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import type { CommandArgs } from '../../../ops/collections/operations.ts';
import { encodeReply, NIL_ARRAY } from '../../../ops/collections/reply.ts';
import type { Source, Undo, Wait } from '../../../ops/collections/wait.ts';
import { type RunSettings, Workspace } from '../../../ops/collections/workspace.ts';
import { ABSENT, type KeyState } from '../../../ops/key-view.ts';
import type { MemoryAccount } from '../../../scheduling/memory/account.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import type { Grants } from '../../../service/access/grants.ts';
import type { KeyAccess } from '../../../service/access/key-access.ts';
import { permissionOfCommand } from '../../../service/access/permission.ts';
import { writeBack } from '../../../service/execution/write-back.ts';
import type { WaiterGate } from '../../../service/waiter-gate.ts';
import { resultOf, type TransactionOutcome, type TransactionRequest } from '../../../transactions/request.ts';
import type { TransactionView } from '../../../transactions/view.ts';

export type ReplyFormat = Pick<CommandArgs, 'protocol' | 'replyBytesMax'>;

/** The client's session, as it was when the command arrived. */
export interface BlockedCaller {
  readonly access: CallerAccess;
  readonly account: MemoryAccount;
  readonly database: number;
  readonly gate: WaiterGate;
  keyProblem(access: KeyAccess, stored: Uint8Array): KvError | undefined;
  transact<R>(request: TransactionRequest<R>): Promise<TransactionOutcome<R>>;
}

export interface Invocation {
  readonly command: CollectionCommand;
  readonly args: readonly string[];
  readonly wait: Wait;
  readonly accessByKey: ReadonlyMap<string, KeyAccess>;
  readonly settings: RunSettings & ReplyFormat;
}

/** What a run has found for the client. */
export interface Proposal {
  readonly reply: Uint8Array;
  readonly taken: Taken | undefined;
}

/** Elements that exist only in a reply. */
export interface Taken {
  /** A stored key. */
  readonly key: Uint8Array;
  readonly undo: Undo;
  readonly expiryMs: number;
  readonly bytes: number;
}

/** What a run has left, by source; undefined if that is unknown. */
type Supplies = readonly (number | undefined)[];

/** The waiter's side of an attempt. */
export interface Attempt {
  /** How many sources it uses, from the first. The others read as absent. */
  readonly depth: number;
  /** Whether the command has begun to wait for this source. As in Redis, a value of another type is then no error. */
  hasWaitedFor(index: number): boolean;
  /** No earlier run will take effect. @returns false if this one must do nothing. */
  onRun(): boolean;
  /** This run may take effect. */
  onProposal(proposal: Proposal): void;
}

export class BlockedCommand {
  readonly #caller: BlockedCaller;
  #invocation: Invocation;
  #checkedGrants: Grants | undefined;

  constructor(caller: BlockedCaller, invocation: Invocation) {
    this.#caller = caller;
    this.#invocation = invocation;
  }

  get wait(): Wait {
    return this.#invocation.wait;
  }

  get isDisconnected(): boolean {
    return this.#caller.account.isClosed;
  }

  timeoutReply(): Uint8Array {
    return encodeReply(NIL_ARRAY, this.#invocation.settings.protocol);
  }

  /** The stored key, in Latin-1. */
  storedName(key: string): string {
    return latin1(this.#stored(key));
  }

  /** See {@link WaiterGate.beforeBlocking}. */
  yieldOn({ key, onlyReads }: Source): Promise<unknown> | undefined {
    return onlyReads === true ? undefined : this.#caller.gate.beforeBlocking(this.#stored(key));
  }

  /** Cheap while the user's rules stay the same. */
  accessProblem(): KvError | undefined {
    const caller = this.#caller;
    const { grants } = caller.access.principal;
    if (grants !== undefined && grants === this.#checkedGrants) return undefined;
    const { command, accessByKey } = this.#invocation;
    let problem = caller.access.commandProblem(permissionOfCommand(command));
    for (const [key, access] of accessByKey) problem ??= caller.keyProblem(access, this.#stored(key));
    if (problem === undefined) this.#checkedGrants = grants;
    return problem;
  }

  /** See {@link Wait.pin}. @throws KvError */
  async pin(): Promise<void> {
    const { command, wait, settings } = this.#invocation;
    const outcome = await this.#caller.transact({
      keys: wait.sources.map(({ key }) => latin1Bytes(key)),
      isReadOnly: true,
      isForWaiter: true,
      run: (view) => wait.pin!(new Workspace((key) => view.read(latin1Bytes(key)), settings, view.nowMs)),
    });
    const args = resultOf(outcome);
    this.#invocation = { ...this.#invocation, args, wait: command.wait!(args)! };
  }

  /** Call it once the command has found nothing. Most polls only read, and a later one makes up for one that fails. @throws KvError */
  async recordPoll(isWanted: () => boolean): Promise<void> {
    const { command, wait, settings } = this.#invocation;
    const request = (isReadOnly: boolean): TransactionRequest<boolean> => ({
      keys: wait.sources.map(({ key }) => latin1Bytes(key)),
      isReadOnly,
      isForWaiter: true,
      run(view) {
        const keys = new Workspace(
          (key) => view.read(latin1Bytes(key)),
          settings,
          view.nowMs,
          view.listsEvents,
        );
        if (isWanted()) wait.poll!(keys);
        const changes = keys.changes();
        if (!isReadOnly) writeBack(view, { keys, changes, commandName: command.name });
        return changes.length > 0;
      },
    });
    if (resultOf(await this.#caller.transact(request(true)))) await this.#caller.transact(request(false));
  }

  /**
   * Runs the command as a transaction. That has no program, so this node sees every run.
   * @throws KvError
   */
  async attempt(attempt: Attempt): Promise<Supplies> {
    const { sources, destination } = this.wait;
    const used = sources.slice(0, attempt.depth).map(({ key }) => key);
    const outcome = await this.#caller.transact({
      keys: used.concat(destination ?? []).map(latin1Bytes),
      isReadOnly: this.#invocation.command.access === 'read',
      settles: true,
      isForWaiter: true,
      run: (view) => (attempt.onRun() ? this.#run(view, attempt) : []),
    });
    return resultOf(outcome);
  }

  #run(view: TransactionView, attempt: Attempt): Supplies {
    const { command, args, wait, settings } = this.#invocation;
    const states = this.#statesIn(view, attempt);
    const keys = new Workspace((key) => states.get(key) ?? ABSENT, settings, view.nowMs, view.listsEvents);
    const undo = wait.undo?.(keys);
    const found = command.run(args, keys);
    // The command may have stopped before a key of another type.
    const supplies = wait.sources
      .slice(0, attempt.depth)
      .map((source) =>
        (keys.typeOf(source.key) ?? wait.type) === wait.type ? source.supply(keys) : undefined,
      );
    if (found === undefined || found === NIL_ARRAY) return supplies;
    const reply = encodeReply(found, settings.protocol, settings.replyBytesMax);
    view.keepResult(reply.length * (undo === undefined ? 1 : 2));
    writeBack(view, { keys, changes: keys.changes(), commandName: command.name });
    const taken = undo && {
      key: this.#stored(undo.key),
      undo,
      expiryMs: states.get(undo.key)!.expiryMs,
      bytes: reply.length,
    };
    attempt.onProposal({ reply, taken });
    return supplies;
  }

  #statesIn(view: TransactionView, attempt: Attempt): Map<string, KeyState> {
    const { type, sources, destination, needsKeys } = this.wait;
    const states = new Map<string, KeyState>();
    if (destination !== undefined) states.set(destination, view.readForWrite(latin1Bytes(destination)));
    for (const [i, { key }] of sources.slice(0, attempt.depth).entries()) {
      const state = view.read(latin1Bytes(key));
      const isForeign = state.value !== undefined && typeOf(state.value) !== type;
      states.set(key, isForeign && needsKeys !== true && attempt.hasWaitedFor(i) ? ABSENT : state);
    }
    return states;
  }

  #stored(key: string): Uint8Array {
    return storedKey(this.#caller.database, latin1Bytes(key));
  }
}
