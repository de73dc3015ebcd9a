/** Walks through the records of an RDB file. It moves past each value without decoding it. */
import { type Encoding, encodingOf, moduleName, skipModuleData } from '../../../src/rdb/encodings.ts';
import { VALKEY_VERSION_MIN } from '../../../src/rdb/format.ts';
import { type ByteSource, MalformedRdb, RdbReader } from '../../../src/rdb/reader.ts';
import type { StoreKey } from '../migration/store.ts';
import { MAGIC_BYTES, rdbVersionIn } from './rdb-file.ts';

export interface KeyRecord extends StoreKey {
  readonly kind: 'key';
  readonly encoding: Encoding;
  /** Of the value. */
  readonly offset: number;
  /** About the size of the value after decompression. */
  readonly bytes: number;
  /** Infinite if the key does not expire. */
  readonly expiresAtMs: number;
}

export type RdbRecord =
  | KeyRecord
  | { readonly kind: 'property'; readonly name: string; readonly value: string }
  | { readonly kind: 'library'; readonly code: Buffer }
  /** Data of a module that is no key's value. */
  | { readonly kind: 'module'; readonly description: string };

/** The byte that begins a record, unless it is the type of a value. */
const OPCODE = {
  noEviction: 241,
  template: 242,
  /** In Valkey, the state of a slot's migration. */
  keyMetadata: 243,
  slot: 244,
  library: 245,
  module: 247,
  idleTime: 248,
  frequency: 249,
  property: 250,
  tableSizes: 251,
  expiryMs: 252,
  expirySeconds: 253,
  database: 254,
  end: 255,
} as const;

/** Redis's own limit, for a key's name. */
const LIMITS = { stringBytesMax: 512 * 1024 * 1024 };

/** Either the file is damaged, or its format is one that kvcli does not read. */
export class UnknownRecord extends MalformedRdb {}

export class Records {
  readonly reader: RdbReader;
  readonly version: number;
  readonly templates = new Map<number, readonly string[]>();
  #database = 0;
  #expiresAtMs = Number.POSITIVE_INFINITY;

  constructor(source: ByteSource) {
    this.reader = new RdbReader(source, LIMITS);
    this.version = rdbVersionIn(this.reader.raw(MAGIC_BYTES))!;
  }

  /** It ends before the checksum. @throws MalformedRdb, or KvError `TOO_LARGE` */
  *[Symbol.iterator](): Generator<RdbRecord> {
    for (let code = this.reader.byte(); code !== OPCODE.end; code = this.reader.byte()) {
      const encoding = encodingOf(code, this.version);
      const record = encoding === undefined ? this.#other(code) : this.#key(encoding);
      if (record !== undefined) yield record;
    }
  }

  #key(encoding: Encoding): KeyRecord {
    const { reader } = this;
    const name = reader.text();
    const [{ offset, skippedGrowthBytes }, expiresAtMs] = [reader, this.#expiresAtMs];
    this.#expiresAtMs = Number.POSITIVE_INFINITY;
    encoding.skip(reader, this.templates);
    const bytes = reader.offset - offset + reader.skippedGrowthBytes - skippedGrowthBytes;
    return { kind: 'key', database: this.#database, name, encoding, offset, bytes, expiresAtMs };
  }

  #other(code: number): RdbRecord | undefined {
    const { reader } = this;
    switch (code) {
      case OPCODE.property:
        return { kind: 'property', name: reader.text(), value: reader.text() };
      case OPCODE.library:
        return { kind: 'library', code: Buffer.from(reader.bytes()) };
      case OPCODE.module: {
        const description = `data of the module type ${moduleName(reader.exactLength())}`;
        skipModuleData(reader);
        return { kind: 'module', description };
      }
      case OPCODE.keyMetadata:
        return this.version >= VALKEY_VERSION_MIN ? this.#slotMigration() : this.#keyMetadata();
      case OPCODE.database:
        this.#database = reader.length();
        return undefined;
      case OPCODE.expiryMs:
        this.#expiresAtMs = reader.time();
        return undefined;
      case OPCODE.expirySeconds:
        this.#expiresAtMs = 1000 * reader.raw(4).readInt32LE();
        return undefined;
      case OPCODE.template:
        this.templates.set(
          reader.length(),
          Array.from({ length: reader.count() }, () => reader.text()),
        );
        return undefined;
      case OPCODE.frequency:
        reader.skip(1);
        return undefined;
      case OPCODE.noEviction:
        return undefined;
      case OPCODE.idleTime:
        return reader.skipLengths(1);
      case OPCODE.tableSizes:
        return reader.skipLengths(2);
      case OPCODE.slot:
        return reader.skipLengths(3);
      default:
        throw new UnknownRecord(
          `RDB ${this.version} has no record of type ${code} that kvcli knows`,
          reader.offset,
        );
    }
  }

  #keyMetadata(): RdbRecord {
    for (let left = this.reader.count(); left > 0; left--) {
      this.reader.skip(4);
      skipModuleData(this.reader);
    }
    return { kind: 'module', description: 'data that a module has attached to keys' };
  }

  #slotMigration(): undefined {
    this.reader.skipString();
    return this.reader.skipLengths(2 * this.reader.count());
  }
}
