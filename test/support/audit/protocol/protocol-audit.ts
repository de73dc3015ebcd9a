/**
 * Checks each step of the protocols as a replica takes it: replies, promises, proposals, the steps of transactions, rounds of
 * tombstone GC, and grants of a vote. A broken rule then shows at once, without the crash or the race that would expose it to a client.
 */
import { hasExpiry, isTombstone, recordChecksum, recordVersion } from '../../../../src/version/record.ts';
import {
  CHAIN_LENGTH,
  EXPIRED_BIT,
  formatVersion,
  isInChain,
  isSameVersion,
  type Version,
} from '../../../../src/version/version.ts';
import { undoAll } from '../../../simulation/planted/planted-bug.ts';
import { type AuditedKey, type AuditedKeys, keyText } from '../audited-keys.ts';
import type { AuditedNode, Blame } from '../audited-node.ts';
import { CollectionChecks } from './collection-checks.ts';
import { GrantChecks } from './grant-checks.ts';
import { type KnownRecord, Ledger } from './ledger.ts';
import { PromiseChecks } from './promise-checks.ts';
import { watchRanges } from './range-checks.ts';
import { checkReceipts } from './receipt-checks.ts';
import { ReplyChecks } from './reply-checks.ts';
import { RequestTap, type TappedRequest } from './request-tap.ts';
import { ResendChecks } from './resend-checks.ts';
import { checkRpcConditions } from './rpc-conditions.ts';
import { TransactionRecordChecks } from './transaction-record-checks.ts';

export class ProtocolAudit {
  readonly #ledger = new Ledger();
  readonly #blame: Blame;
  readonly #promises: PromiseChecks;
  readonly #transactions: TransactionRecordChecks;
  readonly #collections: CollectionChecks;
  readonly #grants: GrantChecks;
  readonly #resends: ResendChecks;
  /** By machine; see {@link ReplyChecks}. */
  readonly #repairs = new Map<string, Map<string, number>>();

  constructor(keys: AuditedKeys, blame: Blame) {
    this.#blame = blame;
    this.#promises = new PromiseChecks(this.#ledger, blame);
    this.#grants = new GrantChecks(this.#promises, blame);
    this.#transactions = new TransactionRecordChecks(keys, this.#ledger, blame);
    this.#collections = new CollectionChecks(this.#ledger, blame);
    this.#resends = new ResendChecks(blame);
  }

  watchRequests(): () => void {
    return undoAll(this.#resends.watch(), watchRanges(this.#blame));
  }

  attach(node: AuditedNode): void {
    const repairs = this.#repairs.getOrInsert(node.name, new Map());
    const replies = new ReplyChecks(node, this.#ledger, repairs, this.#blame);
    const tap = new RequestTap(node, {
      onRequest: (request) => {
        this.#checkValue(node, request);
        replies.onRequest(request);
        this.#promises.onRequest(request);
      },
      onReply: (request, reply) => {
        replies.onReply(request, reply);
        this.#promises.onReply(node, request, reply);
        this.#resends.onReply(node, request, reply);
      },
    });
    node.onPut = (key, bytes) => this.#onPut(node, key, bytes, tap.current);
    this.#ledger.attach(node);
    this.#promises.attach(node);
    this.#collections.attach(node);
    this.#grants.attach(node);
    checkRpcConditions(node, this.#blame);
    const { votes } = node.parts;
    const withhold = votes.withhold.bind(votes);
    votes.withhold = (reason, slots) => {
      withhold(reason, slots);
      if (slots.length > 0 && reason === 'lost') repairs.clear();
      this.#promises.onWithheld(node);
    };
    if (votes.unsynced.count > 0) repairs.clear();
    this.#promises.onWithheld(node);
  }

  onRemove(key: AuditedKey, node: AuditedNode): void {
    this.#collections.onRemove(key, node);
  }

  check(node: AuditedNode): void {
    this.#promises.check(node);
  }

  #checkValue({ name }: AuditedNode, request: TappedRequest): void {
    if (!('checksum' in request)) return;
    const { key, version, checksum } = request;
    const known = this.#ledger.of(key).find(version);
    if (known !== undefined && recordChecksum(known.bytes) !== checksum)
      this.#blame(
        'one value',
        `${name} is sent another record as ${formatVersion(version)} of ${keyText(key)}`,
      );
  }

  #onPut(node: AuditedNode, key: AuditedKey, bytes: Uint8Array, request: TappedRequest | undefined): void {
    const known = this.#ledger.of(key);
    const version = recordVersion(bytes);
    if (request?.key === key && isSameVersion(version, deliveredVersion(request))) {
      request.hasStored = true;
      this.#promises.onStore(node, request, version);
    }
    const isNew = known.find(version) === undefined;
    this.#ledger.noteOwners(key, node);
    const record = known.add(node.name, bytes);
    if (!isNew) return;
    const base = this.#checkProposal(key, version);
    this.#transactions.onNewRecord(key, record, base);
    if (base !== undefined) checkReceipts(key, record, base, this.#blame);
  }

  /** @returns the base, if the version is that of an atomic operation on a record. */
  #checkProposal(key: AuditedKey, version: Version): KnownRecord | undefined {
    if (!isInChain(version.node) || (version.node & EXPIRED_BIT) !== 0) return undefined;
    if ((version.node >>> 1) % CHAIN_LENGTH > 0) return this.#checkFastPath(key, version);
    return this.#ledger.of(key).find(this.#promises.onProposal(key, version));
  }

  /** No promise protects such a proposal, so nothing may be able to come between it and the version before. */
  #checkFastPath(key: AuditedKey, version: Version): KnownRecord | undefined {
    const known = this.#ledger.of(key);
    const base = known.find({ time: version.time, node: version.node - 2 });
    const blame = (problem: string): void =>
      this.#blame('fast path', `${formatVersion(version)} of ${keyText(key)} follows a base that ${problem}`);
    if (base === undefined || !known.hasMajorityReached(base.version)) blame('is not committed');
    else if (isTombstone(base.bytes)) blame('is absent');
    else if (hasExpiry(base.bytes)) blame('has a TTL');
    return base;
  }
}

function deliveredVersion(request: TappedRequest): Version | undefined {
  if (request.kind === 'read') return undefined;
  return request.kind === 'prepare' ? request.base : request.version;
}
