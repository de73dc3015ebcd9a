/** The client library, of this build or another one. It chooses nodes and retries by itself. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { unreachable } from '../../../src/base/errors.ts';
import type * as Quoral from '../../../src/client/index.ts';
import type { RecordedTransaction } from '../../support/recorded-transaction.ts';
import {
  accessesOf,
  type Instruction,
  keysOf,
  type Program,
  type Result,
  runOptimistically,
} from '../../support/transaction-program.ts';
import type { Outcome } from '../history.ts';
import type { Command } from '../model.ts';
import { type Client, errorOutcome, ok } from './client.ts';

export type Library = typeof Quoral;

/** Longer than any run, because the model has no expiry. */
const LOCK_TTL_MS = 86_400_000;

/** The default of 30 s would outlast most faults. */
const TRANSACTION_TIMEOUT_MS = 5000;

/** @param checkout the root of a built checkout. */
export function loadLibrary(checkout: string): Promise<Library> {
  return import(pathToFileURL(join(checkout, 'dist/src/client/index.js')).href);
}

export class LibraryClient implements Client {
  readonly #library: Library;
  readonly #kv: Quoral.KvClient;
  readonly #locks = new Map<string, Quoral.Lock>();
  #lastVersion: Quoral.Version | null = null;

  private constructor(library: Library, kv: Quoral.KvClient) {
    this.#library = library;
    this.#kv = kv;
  }

  static async connect(
    library: Library,
    addresses: readonly string[],
    options: Quoral.ConnectOptions = {},
  ): Promise<LibraryClient> {
    return new LibraryClient(
      library,
      await library.connect(addresses, { connectTimeoutMs: 10_000, ...options }),
    );
  }

  supports(): boolean {
    return true;
  }

  /** A `compareAndSet` must directly follow the `get` that returned its expected value. */
  async send(key: string, command: Command): Promise<Outcome> {
    try {
      return await this.#execute(key, command);
    } catch (error) {
      if (!(error instanceof this.#library.KvError)) throw error;
      return errorOutcome(command, `${error.code} ${error.message}`, error.definite);
    }
  }

  async transact(program: Program, record: RecordedTransaction): Promise<void> {
    try {
      if (program.length > 1) return await this.#runTransaction(program, record);
      record.sending(accessesOf(program));
      record.succeeded(accessesOf(program, [await this.#runPlain(program[0]!)]));
    } catch (error) {
      if (!(error instanceof this.#library.KvError)) throw error;
      record.failed(`${error.code} ${error.message}`, error.definite);
    }
  }

  close(): Promise<void> {
    return this.#kv.close();
  }

  /** The record keeps the last run of the callback, because the library repeats only a run that had no effect. */
  async #runTransaction(program: Program, record: RecordedTransaction): Promise<void> {
    const callback = async (tx: Quoral.Transaction): Promise<void> => {
      const values = (await tx.getMany(keysOf(program))).map((value) => value ?? '');
      const { writes, accesses } = runOptimistically(program, values);
      for (const write of writes)
        if (write.kind === 'set') tx.set(write.key, write.value, { ttlMs: write.ttlMs });
        else tx.delete(write.key);
      record.sending(accesses);
    };
    await this.#kv.transaction(callback, { timeoutMs: TRANSACTION_TIMEOUT_MS });
    record.succeeded();
  }

  async #runPlain(instruction: Instruction): Promise<Result> {
    const [kv, { key }] = [this.#kv, instruction];
    switch (instruction.kind) {
      case 'get':
        return (await kv.get(key)) ?? '';
      case 'delete':
        await kv.delete(key);
        return '';
      case 'set':
        await kv.set(key, instruction.value, { ttlMs: instruction.ttlMs });
        return '';
      case 'append':
        return kv.append(key, instruction.value);
      case 'increment':
        return kv.increment(key, instruction.by);
      default:
        return unreachable(instruction);
    }
  }

  async #execute(key: string, command: Command): Promise<Outcome> {
    const kv = this.#kv;
    switch (command.kind) {
      case 'get': {
        const { value, version } = await kv.getWithVersion(key);
        this.#lastVersion = version;
        return ok(value);
      }
      case 'set':
        await kv.set(key, command.value);
        return ok(true);
      case 'delete':
        await kv.delete(key);
        return ok(true);
      case 'increment':
      case 'getAndDelete':
        return ok(await kv[command.kind](key));
      case 'append':
      case 'getAndSet':
        return ok(await kv[command.kind](key, command.value));
      case 'setIfAbsent':
      case 'setIfPresent':
        return ok((await kv[command.kind](key, command.value)) !== null);
      case 'compareAndSet':
        return ok((await kv.compareAndSet(key, this.#lastVersion, command.value)) !== null);
      case 'lock': {
        const lock = await kv.lock(key, { ttlMs: LOCK_TTL_MS });
        if (lock === null) return ok(false);
        this.#locks.set(command.value, lock);
        return { status: 'ok', reply: true, fencingToken: lock.token };
      }
      case 'release': {
        const lock = this.#locks.get(command.value)!;
        this.#locks.delete(command.value);
        return ok(await lock.release());
      }
      default:
        return unreachable(command);
    }
  }
}
