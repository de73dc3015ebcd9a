/**
 * Checks the rules of groups (`src/docs/groups.md`) on each replica. It keeps its own table of holds, from the replica's answers, so a
 * request that passes a hold is a violation even if no observer is there to see the wrong order.
 */

import type { HeldGroup } from '../../../src/replication/groups/held-group.ts';
import { hasSelf } from '../../../src/replication/peer.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { isProvisional, recordVersion } from '../../../src/version/record.ts';
import { EXPIRED_BIT, isAbove } from '../../../src/version/version.ts';
import { HELD, PROPOSAL, StagedReader, StageReader, VOTES } from '../../../src/wire/group-messages.ts';
import type { AuditedNode, Blame } from './audited-node.ts';

interface Hash {
  readonly hashHi: number;
  readonly hashLo: number;
}

interface Hold {
  readonly group: HeldGroup;
  readonly key: string;
  readonly isExclusive: boolean;
}

/** A replica remembers an inquiry for longer than this. */
const FENCE_MS = 5000;

export class GroupChecks {
  /** The groups that are staged here, and neither committed nor dropped. */
  readonly open = new Set<HeldGroup>();
  /** How many groups this process has taken. */
  opened = 0;
  readonly #node: AuditedNode;
  readonly #blame: Blame;
  readonly #committed: Set<string>;
  /** By the key's hash. */
  readonly #holds = new Map<string, Hold[]>();
  /** The names of all groups that this process has taken, and whether it has stored their records. */
  readonly #hasStored = new Map<string, boolean>();
  /** When this process first answered an inquiry about each group without an outcome. */
  readonly #fencedAtMs = new Map<string, number>();
  /** The call in progress, if it is one of these. */
  #during: 'COMMIT' | 'shutdown' | undefined;

  /** @param committed the groups whose records any node has stored. All nodes share it. */
  constructor(node: AuditedNode, committed: Set<string>, blame: Blame) {
    this.#node = node;
    this.#committed = committed;
    this.#blame = (rule, text) => blame(rule, `${node.name} ${text}`);
    this.#watchGroups();
    this.#watchHolder();
    this.#watchRequests();
    this.#watchBatchedReads();
  }

  #watchGroups(): void {
    const { holds } = this.#node.parts;
    const onOpened = holds.onOpened.bind(holds);
    holds.onOpened = (group) => {
      this.#onOpened(group as HeldGroup);
      onOpened(group);
    };
  }

  #onOpened(group: HeldGroup): void {
    const { name, sender } = group;
    this.open.add(group);
    this.opened++;
    this.#hasStored.set(name, false);
    if (this.#nowMs < (this.#fencedAtMs.get(name) ?? -Infinity) + FENCE_MS)
      this.#blame('inquiry', `takes the STAGE of group ${name} after it has answered an inquiry`);
    const { hold, commit, release } = group;
    const first = new StageReader(group.stage.body, new KeyRef());
    const owners = first.nextKey() ? this.#ownersOf(first.key) : [];
    const needsReceipt = sender.isSelf && hasSelf(owners) && owners.length > 1;
    let isCommitted = false;
    group.hold = (staging) => {
      hold.call(group, staging);
      this.#onAnswers(group, new StagedReader(staging.writer.answers));
    };
    group.commit = (outcome) => {
      isCommitted = true;
      if (outcome.length > 0) this.#onStore(name, needsReceipt);
      this.#release(group);
      this.#within(undefined, () => commit.call(group, outcome));
    };
    group.release = () => {
      if (!isCommitted && !sender.isSelf && !group.isFenced && this.#during !== 'shutdown')
        this.#blame('inquiry', `drops group ${name} without asking the other participants`);
      this.#release(group);
      release.call(group);
    };
  }

  #onAnswers(group: HeldGroup, answer: StagedReader): void {
    const stage = new StageReader(group.stage.body, new KeyRef());
    while (stage.nextKey() && answer.next()) {
      if ((answer.flags & HELD) === 0) continue;
      const hold = { group, key: JSON.stringify(stage.key.id()), isExclusive: stage.nextRecord() };
      const problem = this.#obstacleTo(hold, stage, answer.flags);
      if (problem !== undefined)
        this.#blame('grant', `grants ${hold.key} to group ${group.name}, although ${problem}`);
      this.#holds.getOrInsert(idOf(stage.key), []).push(hold);
    }
  }

  #obstacleTo(hold: Hold, { key, flags, record }: StageReader<KeyRef>, answer: number): string | undefined {
    const node = this.#node;
    const { promises, votes } = node.parts;
    const rival = this.#holds.get(idOf(key))?.find((each) => each.isExclusive || hold.isExclusive);
    if (rival !== undefined) return `group ${rival.group.name} holds it`;
    if ((answer & VOTES) !== 0 && votes.onKey(key.hashHi, key.hashLo) !== 'granted')
      return 'it has no vote, which it claims';
    const known =
      node.isIdle && node.isReadable ? node.keys.find(key.bytes, key.start, key.length) : undefined;
    const stored = known && node.stored(known);
    if (stored?.kind === 'value' && isProvisional(stored.bytes, 0)) return 'the key has an intent';
    const promise = hold.isExclusive ? promises.blockerOf(key, 0, 0) : undefined;
    if (promise === undefined) return undefined;
    if (isAbove(promise, recordVersion(record.bytes, record.start))) return 'it has promised a higher ballot';
    return promise.hasEnded || (flags & PROPOSAL) !== 0 ? undefined : 'the key has an outstanding promise';
  }

  #onStore(name: string, needsReceipt: boolean): void {
    if (this.#during === 'COMMIT' && this.#fencedAtMs.has(name))
      this.#blame('inquiry', `takes the COMMIT of group ${name} after it has answered an inquiry`);
    if (needsReceipt && !this.#committed.has(name))
      this.#blame('receipt', `commits its own group ${name} before any other participant`);
    this.#committed.add(name);
    this.#hasStored.set(name, true);
  }

  #release(group: HeldGroup): void {
    this.open.delete(group);
    for (const [id, holds] of this.#holds) {
      const others = holds.filter((hold) => hold.group !== group);
      if (others.length === 0) this.#holds.delete(id);
      else this.#holds.set(id, others);
    }
  }

  #watchHolder(): void {
    const { holder } = this.#node.parts.coordinator.groups;
    const [commit, close] = [holder.commit.bind(holder), holder.close.bind(holder)];
    const onInquire = holder.onInquire.bind(holder);
    holder.commit = (...args) => this.#within('COMMIT', () => commit(...args));
    holder.close = () => this.#within('shutdown', close);
    holder.onInquire = (request) => {
      const [reply, name] = [onInquire(request), `${request.coordinator} ${request.group}`];
      const hasStored = this.#hasStored.get(name);
      if (reply.outcome === undefined) this.#fencedAtMs.getOrInsert(name, this.#nowMs);
      if (reply.fenced && hasStored !== false)
        this.#blame('inquiry', `vouches for the abort of group ${name}, which it has stored or never known`);
      return reply;
    };
  }

  #watchRequests(): void {
    const { replica, store } = this.#node.parts;
    const { acceptor, replier } = replica;
    const [read, promise] = [replica.read.bind(replica), acceptor.promise.bind(acceptor)];
    const [held, put] = [replier.held.bind(replier), store.put.bind(store)];
    let replies = 0;
    replier.held = (...args) => {
      replies++;
      return held(...args);
    };
    const mustWait = (request: string, hold: Hold | undefined, run: () => void): void => {
      const before = replies;
      run();
      if (replies > before) this.#onPassed(`answers ${request}`, hold);
    };
    replica.read = (key, ...rest) => mustWait('a read', this.#exclusiveHoldOn(key), () => read(key, ...rest));
    acceptor.promise = (key, ...rest) =>
      mustWait('a prepare request', this.#holdOn(key), () => promise(key, ...rest));
    store.put = (hashHi, hashLo, bytes, start, length, record) => {
      // An expiry changes nothing that a group has seen.
      if ((recordVersion(record.bytes, record.start).node & EXPIRED_BIT) === 0)
        this.#onPassed('stores a record', this.#holdOn({ hashHi, hashLo }));
      return put(hashHi, hashLo, bytes, start, length, record);
    };
  }

  #watchBatchedReads(): void {
    const versions = this.#node.parts.heldVersions;
    const vouches = <A extends unknown[]>(method: (...args: A) => boolean, hashOf: (...args: A) => Hash) => {
      return (...args: A): boolean => {
        const isAnswered = method.apply(versions, args);
        if (isAnswered && this.#holds.size > 0)
          this.#onPassed('answers a batched read', this.#exclusiveHoldOn(hashOf(...args)));
        return isAnswered;
      };
    };
    versions.find = vouches(versions.find, (key) => key);
    versions.lacks = vouches(versions.lacks, (key) => key);
    versions.canVote = vouches(versions.canVote, (hashHi, hashLo) => ({ hashHi, hashLo }));
    versions.confirms = vouches(versions.confirms, (list, i) => ({
      hashHi: list.hashHi[i]!,
      hashLo: list.hashLo[i]!,
    }));
  }

  #onPassed(what: string, hold: Hold | undefined): void {
    if (hold !== undefined)
      this.#blame('hold', `${what} of ${hold.key}, which group ${hold.group.name} holds`);
  }

  #holdOn(key: Hash): Hold | undefined {
    return this.#holds.size === 0 ? undefined : this.#holds.get(idOf(key))?.[0];
  }

  #exclusiveHoldOn(key: Hash): Hold | undefined {
    const hold = this.#holdOn(key);
    return hold?.isExclusive === true ? hold : undefined;
  }

  #ownersOf({ hashHi }: Hash) {
    return this.#node.parts.coordinator.placement.owners(slotOf(hashHi));
  }

  #within(call: 'COMMIT' | 'shutdown' | undefined, run: () => void): void {
    const outer = this.#during;
    this.#during = call;
    run();
    this.#during = outer;
  }

  get #nowMs(): number {
    return this.#node.parts.clock.monotonicMs();
  }
}

function idOf({ hashHi, hashLo }: Hash): string {
  return `${hashHi >>> 0} ${hashLo >>> 0}`;
}
