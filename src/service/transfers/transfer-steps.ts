/** The steps of a PARTS request (`wire/CLIENTS.md`). Each checks the caller's access again, because it may have been revoked. */

import { databaseOf, storedLengthProblem } from '../../base/databases.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { COLLECTION_BYTES_MAX, REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import { copyValue, isCollection, isTypedCollection } from '../../collections/collection.ts';
import { PART_HEADER_BYTES } from '../../collections/parts.ts';
import type { PageSource } from '../../collections/tree/page-source.ts';
import { TreeBuilder } from '../../collections/tree-builder.ts';
import { requireMembership } from '../../membership/availability.ts';
import { type FoundKey, foundByRead } from '../../ops/key-view.ts';
import type { SetArgs } from '../../ops/keys.ts';
import { pairOf, SET } from '../../ops/keys.ts';
import type { Operation } from '../../ops/table.ts';
import { ttlStartMs } from '../../ports/clock.ts';
import type { PageLoader } from '../../replication/pages/page-loader.ts';
import type { Responder } from '../../replication/peer.ts';
import { PromiseResponder } from '../../replication/promise-responder.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Version } from '../../version/version.ts';
import type { Body } from '../../wire/body.ts';
import { type RequestOf, readClientRequest, type StepReply } from '../../wire/requests/client-rpc.ts';
import { PARTS_RPC, type RestorePosition } from '../../wire/requests/parts.ts';
import type { CallerAccess } from '../access/caller-access.ts';
import { READ, WRITE } from '../access/key-access.ts';
import * as permissions from '../access/permission.ts';
import type { CallContext } from '../call-context.ts';
import type { Collections } from '../execution/collections.ts';
import type { Executed, Executor } from '../execution/executor.ts';
import { PinnedCollection } from '../reads/pinned-collection.ts';
import type { Transfer, TransferTable } from './transfer-table.ts';
import { Upload } from './upload.ts';

/** The rules for an upload that is part of a restore. */
export interface RestoreUploads {
  accessProblem(): KvError | undefined;
  /** Stores the root of an uploaded collection. Resolves with null if it has expired. */
  install(key: Uint8Array, args: SetArgs, position: RestorePosition): Promise<Version | null>;
}

export interface TransferBackend {
  readonly executor: Executor;
  readonly collections: Collections;
  readonly transfers: TransferTable;
  readonly restoreUploadsOf: (access: CallerAccess) => RestoreUploads;
}

/** The caller's session, in database 0. */
interface TransferSession {
  readonly access: CallerAccess;
  get(key: KeyRef, r: number, timeoutMs: number, responder: Responder, token: number): void;
  execute(
    key: Uint8Array,
    operation: Operation,
    options: { wantsVersion: boolean; timeoutMs: number },
  ): Promise<Executed>;
}

type Step<Name> = Extract<RequestOf<typeof PARTS_RPC>, { step: Name }>;
type Reply<Name extends keyof typeof PARTS_RPC.replies> = StepReply<typeof PARTS_RPC, Name>;

/** A larger part may have a huge entry, which the builder keeps. */
const UNCOUNTED_PART_BYTES_MAX = 512 * 1024;
/** The client should get the node's own timeout error, which may be definite. */
const COMMIT_MS = REQUEST_TIMEOUT_MS_MAX / 2;

export class TransferSteps {
  readonly #backend: TransferBackend;
  readonly #table: TransferTable;
  readonly #session: TransferSession;
  readonly #context: CallContext;
  readonly #restores: RestoreUploads;

  constructor(backend: TransferBackend, session: TransferSession, context: CallContext) {
    this.#backend = backend;
    this.#table = backend.transfers;
    this.#session = session;
    this.#context = context;
    this.#restores = backend.restoreUploadsOf(session.access);
  }

  /** @param key the stored key, for the steps that begin a transfer. @throws KvError */
  async run(key: Uint8Array, body: Body): Promise<Body> {
    const request = readClientRequest(PARTS_RPC, body);
    if (request.step === 'open') return this.#open(key, request);
    if (request.step === 'create') return this.#create(key, request);
    if (request.step === 'piece') return this.#piece(request);
    const transfer = this.#table.use(request.transfer, this.#session.access);
    if (request.step === 'close') {
      this.#table.end(transfer);
      return {};
    }
    const { download, upload } = transfer;
    this.#authorize(transfer.key.key(), upload !== undefined, transfer.restore);
    if (request.step === 'keep') return {};
    if (request.step === 'read' && download !== undefined) return this.#read(download, request);
    if (request.step !== 'read' && upload !== undefined) return this.#write(transfer, upload, request);
    throw definite('BAD_REQUEST', `this transfer has no step "${request.step}"`);
  }

  async #open(
    key: Uint8Array,
    { r = 0, fieldTtls = false, dueFields = false }: Step<'open'>,
  ): Promise<Reply<'open'>> {
    this.#authorize(key, false);
    const transfer = this.#begin(key);
    try {
      const { value, version, expiryMs: expiry } = await this.#find(transfer, r, fieldTtls && dueFields);
      if (value === undefined) return { found: null };
      if (!isTypedCollection(value)) throw definite('WRONG_TYPE', 'the key holds a string, not a collection');
      const { type, size, length: bytes } = value;
      const { id, tree } = transfer;
      this.#table.keepUpTo(transfer, value.recordValue().length);
      if (value.isPaged) tree.pin(value.recordValue());
      const withTtls = fieldTtls && value.fieldState !== undefined;
      transfer.download = new PinnedCollection(this.#table.context, transfer.key, value, [...tree.members], {
        withTtls,
      });
      const found = { transfer: id, type, size, bytes, version: pairOf(version), expiry };
      return { found: withTtls ? { ...found, fieldTtls } : found };
    } finally {
      if (transfer.download === undefined) this.#table.end(transfer);
    }
  }

  #find({ key }: Transfer, r: number, takesDueFields: boolean): Promise<FoundKey> {
    return new Promise((resolve, reject) => {
      const responder = new PromiseResponder(this.#context.terms, reject);
      if (takesDueFields) responder.fieldCutoffMs = 0;
      responder.onRead = (_token, bytes, start, length) => {
        const found = foundByRead(bytes, start, length);
        resolve(isCollection(found.value) ? { ...found, value: copyValue(found.value) } : found);
      };
      this.#session.get(key, r, 0, responder, 0);
    });
  }

  async #read(download: PinnedCollection, { section, rank }: Step<'read'>): Promise<Reply<'read'>> {
    if (download.counts[section] === 0) return { next: null };
    const { part, next } = await download.part(section, rank, this.#context.terms);
    // All its fields may have expired, and older clients expect an entry in every part.
    return part.length === PART_HEADER_BYTES ? { next } : { part, next };
  }

  /** The command was authorized when it took effect, like one whose reply is still in a socket. */
  async #piece({ transfer, index }: Step<'piece'>): Promise<Reply<'piece'>> {
    const stream = this.#backend.executor.reads.streams!.use(
      transfer,
      this.#session.access.principal.name,
      index,
    );
    return { reply: await stream.next(this.#context.terms), more: !stream.isComplete };
  }

  #create(key: Uint8Array, { type, restore, fieldTtls = false }: Step<'create'>): Reply<'create'> {
    const { coordinator, random } = this.#table.context;
    this.#authorize(key, true, restore);
    requireMembership(coordinator.placement);
    if (fieldTtls && type !== 'hash') throw definite('BAD_REQUEST', `a ${type} cannot have field TTLs`);
    const transfer = this.#begin(key);
    transfer.restore = restore;
    transfer.upload = new Upload({
      builder: new TreeBuilder(type, namingSource(coordinator.pages, transfer.key), random.u32(), fieldTtls),
      tree: transfer.tree,
      work: coordinator.work,
      // A backup may come from a cluster with a higher limit.
      bytesMax: restore === undefined ? this.#backend.collections.bytesMax : COLLECTION_BYTES_MAX,
    });
    return { transfer: transfer.id };
  }

  async #write(
    transfer: Transfer,
    upload: Upload,
    request: Step<'add' | 'seal' | 'commit'>,
  ): Promise<Reply<'add' | 'seal' | 'commit'>> {
    if (request.step === 'seal') return { sealed: await upload.seal() };
    if (request.step === 'commit') {
      const version = await upload.commit((root) => this.#install(transfer, root, request.options));
      return { version: version && pairOf(version) };
    }
    if (request.part.length > UNCOUNTED_PART_BYTES_MAX) this.#table.keepUpTo(transfer, request.part.length);
    await upload.add(request.index, request.part);
    return {};
  }

  async #install({ key, restore }: Transfer, root: Uint8Array, options: Body): Promise<Version | null> {
    const args = SET.parse({ ...options, value: root }, ttlStartMs(this.#backend.executor.clock));
    if (restore !== undefined) return this.#restores.install(key.key(), args, restore);
    const execution = { wantsVersion: true, timeoutMs: COMMIT_MS };
    const { result, version } = await this.#session.execute(
      key.key(),
      { ...args, op: 'setCollection' },
      execution,
    );
    return result.done ? version : null;
  }

  #begin(key: Uint8Array): Transfer {
    return this.#table.begin(this.#session.access, this.#backend.executor.keyRef(key).copy());
  }

  #authorize(key: Uint8Array, isUpload: boolean, restore?: RestorePosition): void {
    const { access } = this.#session;
    const denial =
      restore !== undefined
        ? this.#restores.accessProblem()
        : (access.commandProblem(isUpload ? permissions.SET : permissions.GET) ??
          access.keyProblem(isUpload ? WRITE : READ, key));
    const problem = denial ?? storedLengthProblem(databaseOf(key), key.length);
    if (problem !== undefined) throw problem;
    if (isSystemKey(key))
      throw definite('BAD_REQUEST', 'a key in the system keyspace cannot hold a collection');
  }
}

/** Names the pages of a new tree, and has none to read. */
function namingSource(loader: PageLoader, key: KeyRef): PageSource {
  return {
    keyId: key.id(),
    pageBytes: loader.pageBytes,
    get: () => undefined,
    nameOf: (bytes) => loader.nameOf(key, bytes),
  };
}
