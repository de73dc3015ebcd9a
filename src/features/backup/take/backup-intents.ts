/**
 * Resolves the intents in a backup from the transaction records of the same cut (`src/docs/backup.md`). The live cluster
 * is never asked: it may have committed the transaction since, after writes that the cut lacks, or reused its record.
 *
 * Each transaction record is fetched once and kept until the backup ends, because replicas may differ, and all keys of a
 * transaction must get the same outcome. The cut has only the records of the transactions that were in flight.
 */

import { equalBytes, latin1 } from '../../../base/bytes.ts';
import { definite, type KvError, messageOf } from '../../../base/errors.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import type { KeyState } from '../../../ops/key-view.ts';
import type { Stragglers } from '../../../replication/stragglers.ts';
import type { KeyHasher } from '../../../ring/hash.ts';
import { slotOf } from '../../../ring/slot.ts';
import { after, engineKey, slotOfEngineKey } from '../../../storage/keyspace.ts';
import type { CommittedWrites } from '../../../transactions/protocol/committed-writes.ts';
import { decodeIntent } from '../../../transactions/protocol/intent.ts';
import {
  decodeTransactionRecord,
  type NewPages,
  recordKeyOf,
  type TransactionRecord,
} from '../../../transactions/protocol/transaction-record.ts';
import { isProvisional, recordValue, recordVersion } from '../../../version/record.ts';
import { compareVersions, NO_VERSION, type Version } from '../../../version/version.ts';
import type { ScanContext } from '../../listing/ranges/by-slot/scan-page.ts';
import type { RangeMember } from '../../listing/ranges/run-quorum.ts';

/** The views of one cut. */
export type CutViews = Pick<ScanContext, 'placement' | 'ask'>;

/** Reads the writes of a paged record from the pages that the views keep. */
export type OpenTree = (key: Uint8Array, root: Uint8Array) => CommittedWrites;

/** What one view holds under the key of a transaction record. */
interface Vote {
  readonly member: RangeMember;
  readonly version: Version;
  /** False for a tombstone, or no record at all. */
  readonly exists: boolean;
}

const NO_PREFIX = new Uint8Array(0);

export class BackupIntents {
  readonly #views: CutViews;
  readonly #hasher: KeyHasher;
  readonly #stragglers: Stragglers;
  readonly #records = new Map<string, Promise<TransactionRecord | undefined>>();
  readonly #openTree: OpenTree;
  readonly #newPages = new Map<string, NewPages>();

  constructor(views: CutViews, hasher: KeyHasher, stragglers: Stragglers, openTree: OpenTree) {
    this.#openTree = openTree;
    this.#stragglers = stragglers;
    this.#views = views;
    this.#hasher = hasher;
  }

  /** @throws KvError `QUORUM_UNAVAILABLE` if the transaction's record has no majority of views, or none supplies a page of it. */
  async resolve(key: Uint8Array, record: Uint8Array): Promise<KeyState> {
    const { id, previous } = decodeIntent(recordValue(record, 0, record.length));
    const [name, recordKey] = [latin1(key), recordKeyOf(id)];
    const found = await this.recordAt(recordKey);
    // The record of another transaction counts as missing.
    if (found === undefined || !equalBytes(found.id, id)) return previous;
    const { writes } = found;
    const part = writes instanceof Uint8Array ? await this.#openTree(recordKey, writes).lookUp(key) : writes;
    const written = part.get(name);
    if (written?.newPages !== undefined) this.#newPages.set(name, written.newPages);
    return written ?? previous;
  }

  /** The pages that the resolved state of a key lacks. */
  newPagesOf(key: Uint8Array): NewPages | undefined {
    return this.#newPages.get(latin1(key));
  }

  /** The transaction record that this key has in the cut. */
  recordAt(key: Uint8Array): Promise<TransactionRecord | undefined> {
    const id = latin1(key);
    let record = this.#records.get(id);
    if (record === undefined) {
      this.#hasher.hash(key);
      record = this.#fetch(engineKey(slotOf(this.#hasher.hi), key));
      this.#records.set(id, record);
      // The client may repeat the page.
      record.catch(() => this.#records.delete(id));
    }
    return record;
  }

  /**
   * The newest record of any majority is valid. This takes the majority with the oldest records, so that a commit is left
   * out if the views prove that only a minority had it: the cluster may still abort that transaction.
   */
  async #fetch(position: Uint8Array): Promise<TransactionRecord | undefined> {
    const owners = this.#views.placement.owners(slotOfEngineKey(position));
    const problems: string[] = [];
    const votes: Vote[] = [];
    const needed = majority(owners.length);
    const ask = (member: RangeMember) =>
      this.#lookUp(member, position, false).then(
        (header) => {
          const version = header === undefined ? NO_VERSION : recordVersion(header);
          votes.push({ member, version, exists: header !== undefined && isProvisional(header) });
        },
        (error: unknown) => problems.push(`${member.name}: ${messageOf(error)}`),
      );
    const votesLike = (vote: Vote) => votes.filter((other) => compareVotes(other, vote) === 0);
    // Once a majority agrees, no other view can change the choice.
    await this.#stragglers.askAll(owners, ask, () => votes.some((vote) => votesLike(vote).length >= needed));
    const chosen = votes.sort(compareVotes)[needed - 1];
    if (chosen === undefined) throw unavailable(problems);
    if (!chosen.exists) return undefined;
    for (const { member } of votesLike(chosen)) {
      try {
        const record = (await this.#lookUp(member, position, true))!;
        return decodeTransactionRecord(recordValue(record, 0, record.length));
      } catch (error) {
        problems.push(`${member.name}: ${messageOf(error)}`);
      }
    }
    throw unavailable(problems);
  }

  /** @throws KvError if the member's view does not count for this key. */
  async #lookUp(member: RangeMember, from: Uint8Array, values: boolean): Promise<Uint8Array | undefined> {
    if (!member.isLive) throw definite('CONNECT_FAILED', 'it is down, or has no view');
    const range = { from, to: after(from), prefix: NO_PREFIX, limit: 1, bytesMax: 1 };
    const {
      entries,
      voteless = [],
      damaged = [],
    } = await this.#views.ask(member, { ...range, values, isLookup: true });
    if (voteless.length > 0) throw definite('SYNCING', 'it was still catching up');
    if (damaged.length > 0) throw definite('STORAGE_FAILED', 'its record is corrupt');
    return entries[0]?.[1];
  }
}

function compareVotes({ version: x }: Vote, { version: y }: Vote): number {
  return compareVersions(x.time, x.node, y.time, y.node);
}

function unavailable(problems: readonly string[]): KvError {
  const message = `a backup needs a majority of the replicas of the transaction's record (${problems.join('; ')})`;
  return definite('QUORUM_UNAVAILABLE', message);
}
