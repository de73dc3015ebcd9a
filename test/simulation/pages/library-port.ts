/** Collections through the client library: retried commands, blind deletes, whole values, downloads and uploads. */
import type { KvClient } from '../../../src/client/kv-client.ts';
import { type Collection, WIDTHS } from '../../../src/collections/collection.ts';
import { decodePart, readPart } from '../../../src/collections/parts.ts';
import type { Random } from '../../../src/ports/random.ts';
import {
  collectionOf,
  elementsOf,
  spelledBy,
  spelledIn,
  spellingTypeOf,
} from '../../support/spelled-values.ts';
import type { Access } from '../../support/transaction-history.ts';
import { expiryOf, outcomeOf } from '../transactions/library-port.ts';
import {
  type Method,
  type Outcome,
  type Step,
  type TransactionPort,
  writesOf,
} from '../transactions/port.ts';

const PART_BYTES = 200;

export class LibraryCollectionPort implements TransactionPort {
  readonly where = 'library';
  readonly methods: readonly Method[] = [];
  readonly #client: KvClient;
  readonly #timeoutMs: () => number;
  readonly #random: Random;

  /** @param timeoutMs draws the timeout of each call. */
  constructor(client: KvClient, timeoutMs: () => number, random: Random) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
    this.#random = random;
  }

  runAlone(step: Step): Promise<Outcome> {
    return outcomeOf(this.#request(step));
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #request(step: Step): Promise<Access[]> {
    const [client, { key }, options] = [this.#client, step, { timeoutMs: this.#timeoutMs() }];
    const type = spellingTypeOf(key)!;
    if (step.kind === 'get') return [{ kind: 'read', key, value: await this.#read(key) }];
    if (step.kind === 'append' && type === 'list')
      return [{ ...step, length: await client.listPush(key, elementsOf(type, step.value), options) }];
    if (step.kind === 'append') return this.#appendByUpload(key, step.value);
    if (step.kind === 'set')
      await client.setCollection(key, collectionOf(type, step.value), { ...options, ...expiryOf(step) });
    else await client.delete(key, options);
    return writesOf(step);
  }

  async #read(key: string): Promise<string> {
    if (this.#random.below(2) === 0) return (await this.#download(key))?.value ?? '';
    const entry = await this.#client.getAny(key, { timeoutMs: this.#timeoutMs() });
    return entry === null ? '' : spelledIn(entry.collection!);
  }

  async #download(key: string) {
    const download = await this.#client.readParts(key, { timeoutMs: this.#timeoutMs() });
    if (download === undefined) return undefined;
    const strings: string[] = [];
    try {
      for await (const part of download.parts(0)) strings.push(...decodePart(part).strings);
    } finally {
      await download.close();
    }
    const { type, version, expiresAt } = download;
    return { value: spelledBy(strings.filter((_, i) => i % WIDTHS[type][0]! === 0)), version, expiresAt };
  }

  /** It only reads if the key changes meanwhile, or has an expiry that the upload would remove. */
  async #appendByUpload(key: string, mark: string): Promise<Access[]> {
    const [found, type] = [await this.#download(key), spellingTypeOf(key)!];
    const read = { kind: 'read', key, value: found?.value ?? '' } as const;
    if (found !== undefined && found.expiresAt !== null) return [read];
    const parts = partsOf(collectionOf(type, read.value + mark));
    const options = { timeoutMs: this.#timeoutMs(), if: found?.version ?? 'absent' } as const;
    const version = await this.#client.writeParts(key, type, parts, options);
    return version === null ? [read] : [read, { kind: 'append', key, value: mark }];
  }
}

function* partsOf(collection: Collection): Generator<Uint8Array> {
  for (const section of WIDTHS[collection.type].keys())
    for (let rank = 0; rank < collection.size;) {
      const { part, count } = readPart(collection, section, rank, PART_BYTES);
      yield part;
      rank += count;
    }
}
