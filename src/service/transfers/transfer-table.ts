/** The open downloads and uploads of this node's clients, with their limits and leases. */
import { definite } from '../../base/errors.ts';
import type { Random } from '../../ports/random.ts';
import { randomId } from '../../ports/random-id.ts';
import { type LeaseContext, LeasedTree, lostTransfer } from '../../replication/transfers/leased-tree.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { type RestorePosition, TRANSFER_LEASE_MS } from '../../wire/requests/parts.ts';
import type { CallerAccess } from '../access/caller-access.ts';
import type { PinnedCollection, PinnedContext } from '../reads/pinned-collection.ts';
import type { Upload } from './upload.ts';

export interface TransferContext extends Pick<LeaseContext, 'clock' | 'leases'>, PinnedContext {
  readonly random: Random;
}

export interface Transfer {
  readonly id: string;
  readonly key: KeyRef;
  readonly tree: LeasedTree;
  /** Identifies the connection that began it. Any connection of the same user may continue it. */
  readonly access: CallerAccess;
  readonly user: string;
  readonly startedAtMs: number;
  requestedAtMs: number;
  renewedAtMs: number;
  keptBytes: number;
  download?: PinnedCollection;
  upload?: Upload;
  restore?: RestorePosition | undefined;
}

const TRANSFERS_MAX = { connection: 8, user: 64, node: 128 } as const;
const RENEWAL_MS = TRANSFER_LEASE_MS / 6;
/** No page of a key is freed during an upload to it, so a client must not keep one open for good. */
const UPLOAD_MS_MAX = 60 * 60_000;

export class TransferTable {
  readonly context: TransferContext;
  readonly #open = new Map<string, Transfer>();
  #keptBytes = 0;

  constructor(context: TransferContext) {
    this.context = context;
  }

  /** @throws KvError `BUSY` */
  begin(access: CallerAccess, key: KeyRef): Transfer {
    const user = access.principal.name;
    this.#requireRoom('connection', (other) => other.access === access);
    this.#requireRoom('user', (other) => other.user === user);
    this.#requireRoom('node', () => true);
    const [id, nowMs] = [randomId(this.context.random), this.context.clock.monotonicMs()];
    const times = { startedAtMs: nowMs, requestedAtMs: nowMs, renewedAtMs: nowMs };
    const transfer = {
      id,
      key,
      access,
      user,
      tree: new LeasedTree(this.context, id, key),
      keptBytes: 0,
      ...times,
    };
    this.#open.set(id, transfer);
    return transfer;
  }

  /** Renews the client's lease. @throws KvError `CONFLICT` */
  use(id: string, { principal }: CallerAccess): Transfer {
    const transfer = this.#open.get(id);
    if (transfer?.user !== principal.name) throw lostTransfer();
    transfer.requestedAtMs = this.context.clock.monotonicMs();
    return transfer;
  }

  /**
   * Counts the memory that a transfer keeps between requests. Only its client can free that, so it gets a small share of the budget.
   * @throws KvError `BUSY`
   */
  keepUpTo(transfer: Transfer, bytes: number): void {
    if (!this.#open.has(transfer.id)) throw lostTransfer();
    if (bytes <= transfer.keptBytes) return;
    const others = this.#keptBytes - transfer.keptBytes;
    if (others > 0 && others + bytes > this.context.coordinator.memory.ledger.loadWindowBytes)
      throw definite('BUSY', 'other transfers hold too much memory on this node; try again');
    this.#setKept(transfer, bytes);
  }

  end(transfer: Transfer): void {
    if (!this.#open.delete(transfer.id)) return;
    this.#setKept(transfer, 0);
    transfer.tree.release();
  }

  onTick(nowMs: number): void {
    for (const transfer of this.#open.values()) {
      const isOverdue = transfer.upload !== undefined && nowMs - transfer.startedAtMs >= UPLOAD_MS_MAX;
      if (isOverdue || nowMs - transfer.requestedAtMs >= TRANSFER_LEASE_MS) this.end(transfer);
      else if (nowMs - transfer.renewedAtMs >= RENEWAL_MS) {
        transfer.renewedAtMs = nowMs;
        transfer.tree.renew();
      }
    }
  }

  #setKept(transfer: Transfer, bytes: number): void {
    this.#keptBytes += bytes - transfer.keptBytes;
    this.context.coordinator.memory.addKept(bytes - transfer.keptBytes);
    transfer.keptBytes = bytes;
  }

  #requireRoom(scope: keyof typeof TRANSFERS_MAX, isWithin: (other: Transfer) => boolean): void {
    if ([...this.#open.values()].filter(isWithin).length < TRANSFERS_MAX[scope]) return;
    throw definite(
      'BUSY',
      `this ${scope} already has ${TRANSFERS_MAX[scope]} transfers of collections; try again when one has ended`,
    );
  }
}
