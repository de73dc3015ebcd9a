/** The cluster's function libraries as a value, and the system record that stores it (`storage/FORMAT.md`). */
import { copyBytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { FUNCTIONS_KEY } from '../../base/system-keys.ts';
import { CompileError, FUNCTION_FLAGS, type RegisteredFunction } from '../../scripting/script.ts';
import { isValidName, parseLibraryShebang } from '../../scripting/shebang.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import type { RecordType } from '../system/system-record.ts';
import { SCRIPT_BYTES_MAX } from './script-cache.ts';

const FORMAT = 1;
const RECORD_BYTES_MAX = 4 * 1024 * 1024;
const FUNCTIONS_MAX = 5000;

export interface FunctionLibrary {
  readonly name: string;
  /** With its shebang line. */
  readonly source: Uint8Array;
  readonly functions: readonly RegisteredFunction[];
}

export interface StoredFunction extends RegisteredFunction {
  readonly library: FunctionLibrary;
}

/** Immutable. As in Redis, case matters in the name of a library, but not in that of a function. */
export class LibrarySet {
  readonly byName: ReadonlyMap<string, FunctionLibrary>;
  readonly #functions = new Map<string, StoredFunction>();

  constructor(libraries: readonly FunctionLibrary[] = []) {
    this.byName = new Map(libraries.map((library) => [library.name, library]));
    for (const library of this.byName.values())
      for (const entry of library.functions)
        this.#functions.set(entry.name.toLowerCase(), { ...entry, library });
  }

  get all(): FunctionLibrary[] {
    return [...this.byName.values()];
  }

  get functionCount(): number {
    return this.#functions.size;
  }

  functionNamed(name: string): StoredFunction | undefined {
    return this.#functions.get(name.toLowerCase());
  }

  /** A function of this library whose name a library of another name has taken. */
  conflictWith({ name, functions }: FunctionLibrary): RegisteredFunction | undefined {
    return functions.find((entry) => (this.functionNamed(entry.name)?.library.name ?? name) !== name);
  }
}

const FUNCTION = s.map({
  name: s.where(s.string, isValidName),
  description: s.optional(s.string),
  flags: s.array(s.oneOf(...FUNCTION_FLAGS)),
});
const LIBRARY = s.where(
  s.map({ name: s.string, source: s.bytes, functions: s.array(FUNCTION) }),
  isWellFormed,
);
const SCHEMA = s.map({ format: s.integer(FORMAT, FORMAT), libraries: s.array(LIBRARY) });

export const LIBRARIES: RecordType<LibrarySet> = {
  name: 'functions',
  key: FUNCTIONS_KEY,
  initial: new LibrarySet(),
  decode(bytes) {
    const record = bytes.length <= RECORD_BYTES_MAX ? s.parse(SCHEMA, decodeBody(bytes)) : undefined;
    if (record === undefined)
      throw definite('BAD_REQUEST', 'the record of the function libraries is malformed');
    return new LibrarySet(
      record.libraries.map((library) => ({ ...library, source: copyBytes(library.source) })),
    );
  },
  encode({ all, functionCount }) {
    const bytes =
      functionCount > FUNCTIONS_MAX
        ? undefined
        : encodeBody(SCHEMA.write({ format: FORMAT, libraries: all }));
    if (bytes !== undefined && bytes.length <= RECORD_BYTES_MAX) return bytes;
    const limit = `${FUNCTIONS_MAX} functions, in libraries of ${RECORD_BYTES_MAX} bytes together`;
    throw definite('TOO_LARGE', `a cluster may have at most ${limit}; delete unused libraries`);
  },
};

function isWellFormed({ name, source, functions }: FunctionLibrary): boolean {
  try {
    return (
      functions.length > 0 && source.length <= SCRIPT_BYTES_MAX && parseLibraryShebang(source).name === name
    );
  } catch (error) {
    if (error instanceof CompileError) return false;
    throw error;
  }
}
