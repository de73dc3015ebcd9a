/** The requests with which one run of a transaction reads, and the versions that its commit must therefore validate. */

import { distinctKeys, latin1 } from '../../base/bytes.ts';
import { KvError } from '../../base/errors.ts';
import type { Version } from '../../version/version.ts';
import type { Preview } from '../../wire/requests/transact.ts';
import type { ListCall, ListPage } from '../list.ts';
import { type OperationOptions, signalOf } from '../options/options.ts';
import { bodyRequest, getRequest } from '../requests/operations.ts';
import { readAnyEntry, readHeader } from '../requests/replies.ts';
import {
  keysOfStep,
  previewRequest,
  type RequestLimits,
  type Step,
} from '../requests/transaction-requests.ts';
import type { AnyEntry } from '../requests/typed-value.ts';
import type { Request } from '../transport/request.ts';

export interface ReadPorts {
  readonly send: (request: Request) => Promise<unknown>;
  /** An R of at least a majority; undefined if the cluster's default is one. */
  readonly readQuorum: () => number | undefined;
}

export class TransactionReads {
  /** A key that was read at two versions. The run must not commit, even if the key is absent again by then. */
  changed: Uint8Array | undefined;
  readonly #ports: ReadPorts;
  readonly #limits: () => RequestLimits;
  /** By Latin-1 key; null for an absent one. */
  readonly #versions = new Map<string, Version | null>();
  readonly #errors = new Set<unknown>();

  constructor(ports: ReadPorts, limits: () => RequestLimits) {
    this.#ports = ports;
    this.#limits = limits;
  }

  /** Fetches a string, but only the header of a collection. */
  async entry(key: Uint8Array): Promise<AnyEntry | null> {
    for (;;) {
      const entry = await this.#get(key, 'string').catch((error: unknown) => {
        if (error instanceof KvError && error.code === 'WRONG_TYPE') return this.#get(key, 'header');
        throw error;
      });
      // A string has replaced the collection between the two requests.
      if (entry?.type === 'string' && entry.value === undefined) continue;
      this.#note(key, entry && { ...entry.version });
      return entry;
    }
  }

  async preview(steps: readonly Step[]): Promise<Preview> {
    const keys = distinctKeys(steps.flatMap(keysOfStep));
    const preview = await this.#send<Preview>(previewRequest(steps, keys, this.#limits()));
    for (const [i, version] of preview.versions.entries()) this.#note(keys[i]!, version);
    return preview;
  }

  /** The listing's own timeout and signal apply besides those of the transaction. */
  listPage(call: ListCall, options: OperationOptions): Promise<ListPage> {
    const limits = this.#limits();
    const own = signalOf(options);
    const signal = own && limits.signal ? AbortSignal.any([own, limits.signal]) : (own ?? limits.signal);
    return this.#send(bodyRequest(call, { timeoutMs: options.timeoutMs, signal }, limits.timeoutMs));
  }

  /** Undefined until a read of the key has completed. */
  conditionOn(key: Uint8Array): Step | undefined {
    const version = this.#versions.get(latin1(key));
    return version === undefined
      ? undefined
      : { key, if: version === null ? 'absent' : [version.time, version.node] };
  }

  /** Whether a request failed with this error, which therefore says nothing about the values that were read. */
  hasFailedWith(error: unknown): boolean {
    return this.#errors.has(error);
  }

  #note(key: Uint8Array, version: Version | null): void {
    const id = latin1(key);
    const first = this.#versions.get(id);
    if (first === undefined) this.#versions.set(id, version);
    else if (first?.time !== version?.time || first?.node !== version?.node) this.changed ??= key;
  }

  #get(key: Uint8Array, part: 'string' | 'header'): Promise<AnyEntry | null> {
    const { timeoutMs, signal } = this.#limits();
    const isHeader = part === 'header';
    const request = getRequest(
      key,
      { r: this.#ports.readQuorum(), signal },
      isHeader ? readHeader : readAnyEntry,
      timeoutMs,
    );
    request.anyType = isHeader;
    request.noValue = isHeader;
    return this.#send(request);
  }

  async #send<T>(request: Request): Promise<T> {
    try {
      return (await this.#ports.send(request)) as T;
    } catch (error) {
      this.#errors.add(error);
      throw error;
    }
  }
}
