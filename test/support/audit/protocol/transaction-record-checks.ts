/**
 * Checks the order of a transaction's steps (`src/docs/transactions.md`), when the first replica queues the record of each. Unlike
 * `../transaction-call-checks.ts`, it does not trust a step's result, so it finds a step that reports what it has not stored.
 */
import { latin1, latin1Bytes } from '../../../../src/base/bytes.ts';
import { decodeIntent } from '../../../../src/transactions/protocol/intent.ts';
import {
  decodeTransactionRecord,
  isRecordKey,
  type TransactionState,
} from '../../../../src/transactions/protocol/transaction-record.ts';
import { isProvisional, recordKeptVersion, recordMark, recordValue } from '../../../../src/version/record.ts';
import {
  formatVersion,
  isAbove,
  isSameChain,
  isSameVersion,
  type Version,
  versionNode,
} from '../../../../src/version/version.ts';
import { type AuditedKey, type AuditedKeys, keyText } from '../audited-keys.ts';
import type { Blame } from '../audited-node.ts';
import type { KnownRecord, Ledger } from './ledger.ts';

const RULE = 'transaction record';

interface Transaction {
  /** The key of its record. */
  readonly lane: AuditedKey;
  readonly records: Record<TransactionState, KnownRecord[]>;
  /** Empty for a paged record. */
  written: readonly string[];
  /** The version of the first intent in each key. */
  readonly intents: Map<AuditedKey, Version>;
}

export class TransactionRecordChecks {
  readonly #keys: AuditedKeys;
  readonly #ledger: Ledger;
  readonly #blame: Blame;
  readonly #byId = new Map<string, Transaction>();
  /** The transaction that has last tried to commit in each lane. */
  readonly #committing = new Map<AuditedKey, Transaction>();

  constructor(keys: AuditedKeys, ledger: Ledger, blame: Blame) {
    this.#keys = keys;
    this.#ledger = ledger;
    this.#blame = blame;
  }

  /** @param base the record from which an atomic operation has computed it. */
  onNewRecord(key: AuditedKey, record: KnownRecord, base: KnownRecord | undefined): void {
    if (isRecordKey(key.ref.bytes)) this.#onLane(key, record, base);
    else if (isProvisional(record.bytes)) this.#onIntent(key, record, base);
    else {
      this.#checkMark(key, record);
      if (base !== undefined && isProvisional(base.bytes))
        this.#checkRestore(key, record.version, recordKeptVersion(record.bytes), base);
    }
  }

  #onLane(lane: AuditedKey, record: KnownRecord, base: KnownRecord | undefined): void {
    const transaction = isProvisional(record.bytes) ? this.#enter(lane, record) : undefined;
    const previous = this.#committing.get(lane);
    if (previous !== undefined && previous !== transaction) this.#checkReleased(previous, record.version);
    if (transaction === undefined) return;
    const [from, to] = [stateOf(transaction, base), stateOf(transaction, record)];
    if (from !== to && from !== (to === 'pending' ? undefined : 'pending'))
      this.#blame(RULE, `the record of a transaction goes from ${from ?? 'missing'} to ${to}`);
    if (to === 'committed') this.#committing.set(lane, transaction);
  }

  #enter(lane: AuditedKey, record: KnownRecord): Transaction {
    const { id, state, writes } = decodeTransactionRecord(valueIn(record));
    const transaction = this.#byId.getOrInsertComputed(latin1(id), () => ({
      lane,
      records: { pending: [], committed: [], aborted: [] },
      written: [],
      intents: new Map(),
    }));
    transaction.records[state].push(record);
    if (state === 'committed' && !(writes instanceof Uint8Array)) transaction.written = [...writes.keys()];
    return transaction;
  }

  #onIntent(key: AuditedKey, record: KnownRecord, base: KnownRecord | undefined): void {
    const transaction = this.#ownerOf(record);
    if (transaction === undefined || !this.#mayBe(transaction, 'pending'))
      this.#blame(RULE, `${keyText(key)} gets an intent before its transaction has a record`);
    else {
      if (base !== undefined && isProvisional(base.bytes) && this.#ownerOf(base) !== transaction)
        this.#checkHandover(key, record, base);
      transaction.intents.getOrInsert(key, record.version);
    }
  }

  /** One batch may release a key and lock it again. The new intent then holds what that release has left. */
  #checkHandover(key: AuditedKey, record: KnownRecord, intent: KnownRecord): void {
    const { version } = decodeIntent(valueIn(record)).previous;
    if (isSameVersion(version, intent.version))
      this.#blame(RULE, `${keyText(key)} is locked while it holds the intent of another transaction`);
    else this.#checkRestore(key, record.version, version, intent);
  }

  /** A release marks the record with the version of the intent that it replaces. */
  #checkMark(key: AuditedKey, { bytes }: KnownRecord): void {
    const mark = recordMark(bytes);
    if (mark === undefined) return;
    const intent = this.#ledger.of(key).find({ time: mark.time, node: versionNode(mark.node) });
    const transaction = intent && isProvisional(intent.bytes) ? this.#ownerOf(intent) : undefined;
    if (transaction === undefined) this.#blame(RULE, `${keyText(key)} is released without an intent`);
    else if (!this.#mayBe(transaction, 'committed'))
      this.#blame(RULE, `${keyText(key)} gets the write of a transaction that has not committed`);
  }

  /** A key gets its previous state back, which shows in its kept version. Only the coordinator may do that without an abort. */
  #checkRestore(key: AuditedKey, version: Version, kept: Version | undefined, intent: KnownRecord): void {
    const transaction = this.#ownerOf(intent);
    const { previous } = decodeIntent(valueIn(intent));
    if (transaction === undefined || !isSameVersion(previous.version, kept)) return;
    const { lane, records, written } = transaction;
    const begun = records.pending[0]!.version;
    if (written.includes(key.id) && this.#committedRecords(transaction).length > 0)
      this.#blame(RULE, `${keyText(key)} is restored although its write has committed`);
    else if (
      !isSameChain(version.node, begun.node) &&
      !this.#ledger.of(lane).hasMajorityReached(justAbove(begun))
    )
      this.#blame(RULE, `another node restores ${keyText(key)} while its transaction is pending`);
  }

  /** Those that a majority has queued, unless any node has tried to abort the transaction. */
  #committedRecords({ lane, records }: Transaction): KnownRecord[] {
    const { majority } = this.#ledger.of(lane);
    return records.aborted.length > 0
      ? []
      : records.committed.filter(({ holders }) => holders.size >= majority);
  }

  #checkReleased(transaction: Transaction, replacement: Version): void {
    const { lane, written, intents } = transaction;
    if (!this.#committedRecords(transaction).some(({ version }) => isAbove(replacement, version))) return;
    this.#committing.delete(lane);
    for (const id of written) {
      const key = this.#keys.find(latin1Bytes(id));
      const intent = key && intents.get(key);
      if (key === undefined || intent === undefined)
        this.#blame(RULE, `a transaction has committed a write of ${id} without an intent`);
      else if (!this.#ledger.of(key).hasMajorityReached(justAbove(intent)))
        this.#blame(
          RULE,
          `a committed record is replaced while ${keyText(key)} holds its intent ${formatVersion(intent)}`,
        );
    }
  }

  /** Whether a record in this state can have been committed. */
  #mayBe({ lane, records }: Transaction, state: TransactionState): boolean {
    return records[state].some(({ version }) => this.#ledger.of(lane).hasMajorityReached(version));
  }

  #ownerOf(intent: KnownRecord): Transaction | undefined {
    return this.#byId.get(latin1(decodeIntent(valueIn(intent)).id));
  }
}

function valueIn({ bytes }: KnownRecord): Uint8Array {
  return recordValue(bytes, 0, bytes.length);
}

/** Undefined unless it is a record of this transaction. */
function stateOf({ records }: Transaction, record: KnownRecord | undefined): string | undefined {
  return record && Object.entries(records).find(([, each]) => each.includes(record))?.[0];
}

function justAbove({ time, node }: Version): Version {
  return { time, node: node + 1 };
}
