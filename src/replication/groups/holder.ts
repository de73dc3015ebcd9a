/**
 * The replica's side of groups (`src/docs/groups.md`): it holds a group's keys from GROUP_STAGE until it learns the outcome, and then stores
 * the records that the outcome names.
 *
 * If the coordinator falls silent, the replica asks the other participants. One that has committed the group passes its outcome on. The others
 * are *fenced* by the question, and no longer take the coordinator's word. So either all of them commit, or none does. A participant that does
 * not answer is a second failure, and the group is dropped without it: no hold outlasts the two waits of `limits.ts`.
 *
 * The coordinator's own replica never asks, and is never asked. It commits only after another participant has.
 */
import { type ByteSlice, copyBetween, viewOf } from '../../base/bytes.ts';
import { recycleMemory, takeMemory } from '../../base/spare-memory.ts';
import type { Timer } from '../../ports/clock.ts';
import { crashOnAssertion } from '../../ports/fatal-assertion.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { RecordRef } from '../../version/record-ref.ts';
import { type CommitMessage, StageReader } from '../../wire/group-messages.ts';
import { handle, type ReplyOf, type RequestOf, type RpcMembers } from '../../wire/peer-rpc.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { RoundTrips } from '../round-trips.ts';
import { type EndedGroup, EndedGroups } from './ended-groups.ts';
import { type GroupSender, HeldGroup, type HeldGroupParts } from './held-group.ts';
import { inquiryWaitMs, outcomeWaitMs } from './limits.ts';
import { GROUP_INQUIRE } from './rpcs.ts';
import { Staging, type StagingParts } from './staging.ts';
import { WaitingGroups } from './waiting-groups.ts';

/** Waits are counted in these steps, so that a stall of this node is not held against a coordinator. */
const SWEEP_MS = 50;
/** The most memory of staged groups. The replica abstains from further ones. */
const STAGED_BYTES_MAX = 64 * 1024 * 1024;
/** About the memory of a group's objects, which stay until its records are in the log. */
const GROUP_BYTES = 2048;
const NO_ANSWERS = new RecordRef();

export interface GroupHolderOptions
  extends StagingParts,
    Parts<'storage'>,
    Omit<HeldGroupParts, 'writer' | 'onReleased' | 'onLogged'> {
  /** This node's name. */
  readonly name: string;
  readonly members: RpcMembers;
  readonly roundTrips: RoundTrips;
  readonly onInquiry: () => void;
}

export class GroupHolder {
  readonly handlers = [handle(GROUP_INQUIRE, (request) => this.onInquire(request))];
  readonly #options: GroupHolderOptions;
  readonly #groupParts: HeldGroupParts;
  readonly #staging: Staging;
  readonly #open = new Map<string, HeldGroup>();
  readonly #waiting: WaitingGroups;
  readonly #ended: EndedGroups;
  #stagedBytes = 0;
  #sweepTimer: Timer | undefined;
  #isClosed = false;
  readonly #sweep = () => this.#onSweep();

  constructor(options: GroupHolderOptions) {
    this.#options = options;
    this.#staging = new Staging(options);
    this.#waiting = new WaitingGroups(options);
    this.#ended = new EndedGroups(options.clock, options.roundTrips);
    this.#groupParts = {
      ...options,
      writer: options.storage.mirror(this),
      onReleased: () => this.#waiting.onReleased(),
      onLogged: (group, isConfirmed) => this.#end(group, isConfirmed ? 'confirmed' : 'unconfirmed'),
    };
  }

  get openGroups(): number {
    return this.#open.size;
  }

  forgetMemory(): void {
    for (const group of this.#open.values()) group.onStorageFailed();
  }

  /** GROUP_STAGE. @param body well-formed and intact. It is copied. */
  stage(sender: GroupSender, id: number, body: ByteSlice): void {
    const { holds, store, clock, placement } = this.#options;
    const header = new StageReader(body, new KeyRef());
    const name = nameOf(sender.name, header.group);
    if (this.#open.has(name)) return;
    const isRefused = this.#isClosed || holds.isPaused || header.epoch !== placement().epoch;
    if (isRefused || this.#ended.get(name) !== undefined) return sender.onStaged(id, NO_ANSWERS);
    if (this.#stagedBytes + GROUP_BYTES + body.length > STAGED_BYTES_MAX) {
      this.#staging.abstain(header);
      return sender.onStaged(id, this.#staging.writer.answers);
    }
    const group = new HeldGroup(this.#groupParts, name, sender, new StageReader(copyOf(body), header.key));
    this.#open.set(name, group);
    this.#stagedBytes += GROUP_BYTES + body.length;
    holds.onOpened(group);
    this.#sweepTimer ??= clock.setTimer(SWEEP_MS, this.#sweep);
    const cold = store.isCold ? this.#coldKeysOf(group) : [];
    if (cold.length === 0) this.#hold(group, id);
    else void this.#holdWhenLoaded(group, id, cold);
  }

  #coldKeysOf({ stage }: HeldGroup): KeyRef[] {
    const keys: KeyRef[] = [];
    while (stage.nextKey()) if (this.#staging.mustRead(stage)) keys.push(stage.key.copy());
    return keys;
  }

  async #holdWhenLoaded(group: HeldGroup, id: number, keys: readonly KeyRef[]): Promise<void> {
    await this.#options.replica.inbox.load(keys);
    // Outside the promise, so that an exception ends the node as in any other request.
    this.#options.clock.defer(() => this.#hold(group, id));
  }

  #hold(group: HeldGroup, id: number): void {
    this.#waiting.add(group, () => {
      if (!group.isUndecided) return group.sender.onStaged(id, NO_ANSWERS);
      group.hold(this.#staging);
      group.sender.onStaged(id, this.#staging.writer.answers);
    });
  }

  /**
   * GROUP_COMMIT.
   * @param id 0 if no reply is expected.
   * @param wantsReceipt reply at once too, before the records are in the log.
   */
  commit(
    sender: GroupSender,
    id: number,
    { group: number, outcome }: CommitMessage,
    wantsReceipt: boolean,
  ): void {
    const name = nameOf(sender.name, number);
    const group = this.#open.get(name);
    if (group === undefined) {
      const status = this.#ended.get(name)?.status ?? 'unknown';
      if (id !== 0) sender.onCommitted(id, status === 'unknown' ? 'dropped' : status);
      return;
    }
    group.commitId = id;
    // A fenced replica replies when its inquiry has ended. It may always release the keys.
    if (group.outcome !== undefined || (group.isFenced && outcome.length > 0)) return;
    if (wantsReceipt) sender.onCommitted(id, 'received');
    group.commit(outcome);
  }

  /** The local coordinator has not learned the outcome of its group. */
  drop(sender: GroupSender, number: number): void {
    const group = this.#open.get(nameOf(sender.name, number));
    if (group?.isUndecided === true) this.#drop(group, 'dropped');
  }

  onInquire({ coordinator, group: number }: RequestOf<typeof GROUP_INQUIRE>): ReplyOf<typeof GROUP_INQUIRE> {
    const name = nameOf(coordinator, number);
    const group = this.#open.get(name);
    if (group !== undefined) {
      if (group.outcome !== undefined) return { outcome: group.outcome, fenced: false };
      this.#inquire(group);
      return { fenced: true };
    }
    const ended = this.#ended.get(name);
    // The GROUP_STAGE may still be on its way, and must be refused.
    if (ended === undefined) this.#ended.add(name, 'unknown');
    if (ended?.outcome !== undefined) return { outcome: ended.outcome, fenced: false };
    return { fenced: ended !== undefined && ended.status !== 'unknown' };
  }

  #onSweep(): void {
    const { clock, roundTrips } = this.#options;
    this.#sweepTimer = undefined;
    this.#waiting.onSweep(clock.monotonicMs());
    for (const group of [...this.#open.values()]) {
      if (group.sender.isSelf || !group.isUndecided) continue;
      group.waitedMs += SWEEP_MS;
      if (group.isFenced) {
        if (group.waitedMs > inquiryWaitMs(roundTrips)) this.#drop(group, 'dropped');
      } else if (!group.sender.isConnected || group.waitedMs > outcomeWaitMs(roundTrips))
        this.#inquire(group);
    }
    if (this.#open.size > 0) this.#sweepTimer ??= clock.setTimer(SWEEP_MS, this.#sweep);
  }

  #inquire(group: HeldGroup): void {
    if (group.isFenced) return;
    const { name: self, members, clock, roundTrips } = this.#options;
    group.isFenced = true;
    group.waitedMs = 0;
    this.#options.onInquiry();
    const request = { coordinator: group.sender.name, group: group.number };
    const others = group.stage.participants().filter((name) => name !== self);
    let [left, isCertain] = [others.length, true];
    const onAnswer = (answer: ReplyOf<typeof GROUP_INQUIRE> | undefined): void => {
      if (!group.isUndecided) return;
      if (answer?.outcome !== undefined) return group.commit(new Uint8Array(answer.outcome));
      isCertain &&= answer?.fenced === true;
      if (--left === 0) this.#drop(group, isCertain ? 'aborted' : 'dropped');
    };
    if (left === 0) this.#drop(group, 'aborted');
    for (const name of others)
      void members
        .call(name, GROUP_INQUIRE, request, inquiryWaitMs(roundTrips))
        .catch((error: unknown) => void crashOnAssertion(clock, error))
        // Outside the promise, as above.
        .then((answer) => clock.defer(() => onAnswer(answer)));
  }

  #drop(group: HeldGroup, status: 'aborted' | 'dropped'): void {
    group.isUndecided = false;
    this.#end(group, status);
    group.release();
  }

  #end(group: HeldGroup, status: Exclude<EndedGroup['status'], 'unknown'>): void {
    const { name, outcome, sender, stage, commitId } = group;
    this.#open.delete(name);
    this.#stagedBytes -= GROUP_BYTES + stage.body.length;
    recycleMemory(stage.body.bytes);
    // To an inquiry, a group that has stored nothing is as good as unknown.
    if (!sender.isSelf && outcome?.length !== 0) this.#ended.add(name, status, outcome);
    if (commitId !== 0) sender.onCommitted(commitId, status);
  }

  /** For shutdown. To the other participants, this replica has failed. */
  close(): void {
    this.#isClosed = true;
    for (const group of [...this.#open.values()]) if (group.isUndecided) this.#drop(group, 'dropped');
    if (this.#sweepTimer !== undefined) this.#options.clock.clearTimer(this.#sweepTimer);
    this.#sweepTimer = undefined;
  }
}

/** A group's number is a time from its coordinator's hybrid clock, so it does not recur after a restart. */
function nameOf(coordinator: string, group: number): string {
  return `${coordinator} ${group}`;
}

function copyOf({ view, start, length }: ByteSlice): ByteSlice {
  const bytes = takeMemory(length);
  const copy = { bytes, view: viewOf(bytes), start: 0, length };
  copyBetween(copy.view, 0, view, start, length);
  return copy;
}
