/**
 * Downloads and uploads collections of any size, part by part (`collections/parts.ts`). The state of a transfer is on the
 * node that began it, so all its requests go there, and it fails if that node does.
 */
import type { BytesLike } from '../base/bytes.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.ts';
import type { CollectionType } from '../collections/collection.ts';
import type { Clock, Timer } from '../ports/clock.ts';
import type { Version } from '../version/version.ts';
import { type RequestOf, type StepReply, stepOf } from '../wire/requests/client-rpc.ts';
import { PARTS_RPC, type RestorePosition, TRANSFER_LEASE_MS } from '../wire/requests/parts.ts';
import type { Dispatcher } from './dispatcher.ts';
import { checkNames } from './options/option-names.ts';
import {
  type OperationOptions,
  quorumOr,
  type ReadOptions,
  type SetCollectionOptions,
} from './options/options.ts';
import { collectionOptionFields } from './requests/atomic-requests.ts';
import { bodyRequest, keyBytes } from './requests/operations.ts';
import type { ClientNode } from './transport/client-node.ts';
import type { Request } from './transport/request.ts';

/** One version of a collection, which later writes do not change. */
export interface CollectionParts {
  readonly type: CollectionType;
  /** Set if the parts are those of a hash with field TTLs. */
  readonly fieldTtls?: true;
  /** The number of elements. */
  readonly size: number;
  /** The size that counts towards the limit on a collection. */
  readonly bytes: number;
  readonly version: Version;
  /** Milliseconds since 1970; null if the key does not expire. */
  readonly expiresAt: number | null;
  /** Sections count from 0, and may be read repeatedly and in any order. */
  parts(section: number): AsyncIterable<Uint8Array>;
  /** Releases the version. Never rejects. */
  close(): Promise<void>;
}

export type Parts = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface ReadPartsOptions extends ReadOptions {
  /** Includes the hash fields that are due, because expiring them needs a majority. */
  readonly dueFields?: true;
}

export interface WritePartsOptions extends SetCollectionOptions {
  /** Makes the upload a write of `kvcli restore`, which gives stored keys in any database. */
  readonly restore?: RestorePosition;
  /** Whether the parts are those of a hash with field TTLs. */
  readonly fieldTtls?: boolean | undefined;
}

type PartsBody = RequestOf<typeof PARTS_RPC>;

interface Transfer {
  readonly id: string;
  readonly node: ClientNode;
  readonly options: OperationOptions;
}

const KEEP_INTERVAL_MS = TRANSFER_LEASE_MS / 4;
const NOTICE = { timeoutMs: 2000 };

export class PartTransfers {
  readonly #dispatcher: Dispatcher;
  readonly #clock: Clock;
  readonly #renewals = new Map<Transfer, Timer>();
  #isClosed = false;

  constructor(dispatcher: Dispatcher, clock: Clock) {
    this.#dispatcher = dispatcher;
    this.#clock = clock;
  }

  async read(
    key: BytesLike,
    { dueFields, ...options }: ReadPartsOptions,
  ): Promise<CollectionParts | undefined> {
    checkNames(options, 'get');
    const r = quorumOr(options.r, 'r');
    const [{ found }, node] = await this.#send(
      { step: 'open', r, fieldTtls: true, dueFields },
      {
        key: keyBytes(key),
        options,
      },
    );
    if (found === null) return undefined;
    const { type, size, bytes, version, expiry, fieldTtls } = found;
    const transfer = { id: found.transfer, node, options };
    this.#keep(transfer);
    return {
      type,
      ...(fieldTtls && { fieldTtls }),
      size,
      bytes,
      version: { time: version[0], node: version[1] },
      expiresAt: expiry || null,
      parts: (section) => this.#parts(transfer, section),
      close: () => this.#end(transfer),
    };
  }

  async write(
    key: BytesLike,
    type: CollectionType,
    parts: Parts,
    { restore, fieldTtls, ...options }: WritePartsOptions,
  ): Promise<Version | null> {
    const fields = collectionOptionFields(options);
    const target = { key: keyBytes(key), options };
    const [{ transfer: id }, node] = await this.#send({ step: 'create', type, restore, fieldTtls }, target);
    const transfer = { id, node, options };
    this.#keep(transfer);
    try {
      let index = 0;
      for await (const part of parts)
        await this.#send({ step: 'add', transfer: id, index: index++, part }, transfer);
      for (let sealed = false; !sealed;)
        [{ sealed }] = await this.#send({ step: 'seal', transfer: id }, transfer);
      const [{ version }] = await this.#send({ step: 'commit', transfer: id, options: fields }, transfer);
      return version && { time: version[0], node: version[1] };
    } finally {
      await this.#end(transfer);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const transfer of this.#renewals.keys()) void this.#end(transfer);
  }

  async *#parts(transfer: Transfer, section: number): AsyncGenerator<Uint8Array> {
    for (let rank = 0; ;) {
      const [{ part, next }] = await this.#send(
        { step: 'read', transfer: transfer.id, section, rank },
        transfer,
      );
      if (part !== undefined) yield part;
      if (next === null) return;
      rank = next;
    }
  }

  /** The caller may take any time between two parts. */
  #keep(transfer: Transfer): void {
    if (this.#isClosed) return;
    const timer = this.#clock.setTimer(KEEP_INTERVAL_MS, () => {
      void this.#notify('keep', transfer);
      this.#keep(transfer);
    });
    this.#renewals.set(transfer, timer);
  }

  async #end(transfer: Transfer): Promise<void> {
    const timer = this.#renewals.get(transfer);
    if (timer === undefined) return;
    this.#clock.clearTimer(timer);
    this.#renewals.delete(transfer);
    await this.#notify('close', transfer);
  }

  /** If notices are lost, the lease ends, and the next step reports that. */
  #notify(step: 'keep' | 'close', { id, node }: Transfer): Promise<unknown> {
    return this.#send({ step, transfer: id }, { node, options: NOTICE }).catch(() => {});
  }

  /** Resolves with the reply and the node that sent it. */
  #send<Step extends PartsBody['step']>(
    body: PartsBody & { readonly step: Step },
    { key, node, options }: { key?: Uint8Array; node?: ClientNode; options: OperationOptions },
  ): Promise<[StepReply<typeof PARTS_RPC, Step>, ClientNode]> {
    const request: Request = bodyRequest(
      { rpc: stepOf(PARTS_RPC, body.step), key, body, result: (reply) => [reply, request.connection!.node] },
      options,
      REQUEST_TIMEOUT_MS_MAX,
    );
    request.pinned = node;
    request.isReadOnly = body.step !== 'commit';
    if ('part' in body) request.bodyBytes = body.part.length;
    return this.#dispatcher.run(request) as Promise<[StepReply<typeof PARTS_RPC, Step>, ClientNode]>;
  }
}
