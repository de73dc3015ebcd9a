/**
 * Reserves the memory of a large record before it is read. A read without a reservation waits outside the request table, and starts from
 * the beginning once it has one.
 *
 * The local replica knows a record's size. Otherwise the client's previous record predicts it, and a read that receives a larger one
 * either reserves the difference or discards the record and waits.
 */
import type { KeyRef } from '../../ring/key-ref.ts';
import type { MemoryAccount } from '../../scheduling/memory/account.ts';
import { UNRESERVED_BYTES_MAX } from '../../scheduling/memory/ledger.ts';
import type { Responder } from '../peer.ts';

/** A slow disk or network. */
const LOADED_BYTES_PER_MS = 25_000;
const LOAD_MS_MAX = 500;

/** The reservation of one read. It is reused with the pooled request. */
export class ReadMemory {
  /** Undefined for the node's own records and for recovery, which never wait. */
  account: MemoryAccount | undefined;
  replyIndex = 0;
  reservedBytes = 0;
  /** The reservation that the read must wait for; 0 while it may go on. */
  wantedBytes = 0;

  reset(account: MemoryAccount | undefined, replyIndex: number, reservedBytes: number): void {
    this.account = account;
    this.replyIndex = replyIndex;
    this.reservedBytes = reservedBytes;
    this.wantedBytes = 0;
  }

  /** How much longer than a small read this one may take, together with the other large reads, before a hedge is worth its copy. */
  get loadMs(): number {
    return this.reservedBytes === 0
      ? 0
      : Math.min(LOAD_MS_MAX, this.account!.arbiter.ledger.loading / LOADED_BYTES_PER_MS);
  }

  /** Capped, so that small reads behind one very large record do not run one at a time. */
  get predictedBytes(): number {
    const { expectedRecordBytes, arbiter } = this.account!;
    return Math.min(expectedRecordBytes, arbiter.ledger.loadWindowBytes >> 3);
  }

  /** Whether the read may hold a record of this size. */
  tryCover(bytes: number): boolean {
    const { account, reservedBytes } = this;
    if (bytes <= UNRESERVED_BYTES_MAX || bytes <= reservedBytes || account === undefined) return true;
    const isReserved =
      !account.isClosed &&
      account.tryReserve('loading', bytes - reservedBytes, this.replyIndex, reservedBytes);
    if (isReserved) this.reservedBytes = bytes;
    else this.wantedBytes = bytes;
    return isReserved;
  }

  /** A replica has too many large reads from this node. A read that had no reservation is probably one of them. */
  onReplicaBusy(): void {
    if (this.account === undefined || this.reservedBytes > 0) return;
    this.wantedBytes = Math.max(
      this.account.expectedRecordBytes,
      this.account.arbiter.ledger.loadWindowBytes >> 3,
    );
  }

  release(): void {
    this.account?.release('loading', this.reservedBytes);
    this.reset(undefined, 0, 0);
  }
}

export interface WaitingRead {
  readonly key: KeyRef;
  readonly r: number;
  readonly startMs: number;
  readonly deadlineMs: number;
  readonly responder: Responder;
  readonly token: number;
  readonly account: MemoryAccount;
  readonly replyIndex: number;
  readonly bytes: number;
}

/** Whether a record in the cache may become a reply in this turn. */
export function mayCopyNow(responder: Responder, bytes: number): boolean {
  if (bytes <= UNRESERVED_BYTES_MAX) return true;
  const { account, replyIndex } = responder.terms;
  if (account === undefined) return true;
  if (!account.tryReserve('loading', bytes, replyIndex)) return false;
  account.release('loading', bytes);
  return true;
}
