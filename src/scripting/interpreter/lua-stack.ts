/**
 * The stack of one Lua thread, with JavaScript types in place of pointers. Indexes are those of the C interface. Texts are Latin-1,
 * one character per byte. Table access is raw unless stated, so it runs no Lua code.
 */
import { copyOfRange, copyRange } from '../../base/bytes.ts';
import type { ByteSink } from '../../wire/resp/reply-writer.ts';
import { ScriptLimitError } from '../limits.ts';
import { type CApi, DEBUG_RECORD, TYPE } from './c-api.ts';
import type { Machine } from './machine.ts';

/** The size of the buffer through which short strings and results pass. */
export const SCRATCH_BYTES = 1024;

/** Bytes that leave the interpreter take memory of the node, so they cost more than other copies. */
const EXPORTED_BYTES_PER_STEP = 4;
/** The cost of allocating a JavaScript object or string. */
const OBJECT_STEPS = 30;
/** V8 allocates a longer array outside of its heap, which is slow. */
const INLINE_ARRAY_BYTES_MAX = 64;
const EXTERNAL_ARRAY_STEPS = 200;
/** Deep recursion in the host is charged for the exception that may have to unwind it. */
const FREE_DEPTH_MAX = 4;
const DEEP_LEVEL_STEPS = 400;
/** The stack slots that one level of a nested value needs. */
const LEVEL_SLOTS = 8;
const COMPILATION_STEPS = 200;
/** Up to this length a loop is faster than a call into the runtime. */
const LOOP_BYTES_MAX = 32;

export class LuaStack {
  readonly machine: Machine;
  readonly api: CApi;
  /** The `lua_State` pointer. */
  readonly state: number;
  readonly #scratch: number;

  constructor(machine: Machine, state: number, scratch: number) {
    this.machine = machine;
    this.api = machine.api;
    this.state = state;
    this.#scratch = scratch;
  }

  /** The number of values, which is also the index of the last one. */
  get top(): number {
    return this.api.lua_gettop(this.state);
  }

  pop(count = 1): void {
    this.api.lua_settop(this.state, -count - 1);
  }

  /** Makes room for more values. @throws ScriptLimitError */
  reserve(count: number): void {
    if (this.api.lua_checkstack(this.state, count) === 0) throw new ScriptLimitError('stack');
  }

  /** Prepares to read or build a table that is nested `depth` deep. @throws ScriptLimitError */
  descend(depth: number): void {
    if (depth > FREE_DEPTH_MAX) this.machine.charge(DEEP_LEVEL_STEPS);
    this.reserve(LEVEL_SLOTS);
  }

  /** Pops the last value into `index`. */
  replace(index: number): void {
    this.api.lua_replace(this.state, index);
  }

  /** One of {@link TYPE}. */
  type(index: number): number {
    return this.api.lua_type(this.state, index);
  }

  typeName(index: number): string {
    return this.#cString(this.api.lua_typename(this.state, this.type(index)));
  }

  /** Whether the value is a string or a number, which converts to one. */
  isText(index: number): boolean {
    const type = this.type(index);
    return type === TYPE.string || type === TYPE.number;
  }

  /** Whether the value is a number or a string that converts to one. */
  isNumeric(index: number): boolean {
    return this.api.lua_isnumber(this.state, index) !== 0;
  }

  boolean(index: number): boolean {
    return this.api.lua_toboolean(this.state, index) !== 0;
  }

  /** Zero if the value is not numeric. */
  number(index: number): number {
    return this.api.lua_tonumber(this.state, index);
  }

  /** A string's bytes in the interpreter's memory, valid until the next allocation. A number becomes a string in place. */
  view(index: number): Buffer {
    const start = this.api.lua_tolstring(this.state, index, this.#scratch);
    return this.machine.bytes.subarray(start, start + this.#exportedLength());
  }

  /** Where a string is in the interpreter's memory. It does not move while it is on the stack. */
  locate(index: number): { start: number; length: number } {
    const start = this.api.lua_tolstring(this.state, index, this.#scratch);
    return { start, length: this.machine.words[this.#scratch / 4]! };
  }

  /** An owned copy of a string; empty for a value that is no text. */
  bytes(index: number): Uint8Array {
    const start = this.api.lua_tolstring(this.state, index, this.#scratch);
    return copyOfRange(this.machine.bytes, start, this.#copiedLength());
  }

  /** Appends a string to `sink`. It costs as much as {@link bytes}, because the receiver copies what it keeps. */
  copyTo(sink: ByteSink, index: number): void {
    const start = this.api.lua_tolstring(this.state, index, this.#scratch);
    const length = this.#copiedLength();
    const at = sink.reserve(length);
    copyRange(sink.bytes, at, this.machine.bytes, start, length);
  }

  /** Empty for a value that is no text. */
  text(index: number): string {
    const start = this.api.lua_tolstring(this.state, index, this.#scratch);
    return this.machine.bytes.toString('latin1', start, start + this.#exportedLength());
  }

  /** Raises Lua's usual error unless the argument is numeric. */
  numberArgument(index: number): number {
    return this.api.luaL_checknumber(this.state, index);
  }

  /** Like {@link numberArgument}, without the fraction. A number that is not finite counts as zero. */
  integerArgument(index: number, byDefault?: number): number {
    if (byDefault !== undefined && this.type(index) <= TYPE.nil) return byDefault;
    const x = this.numberArgument(index);
    return Number.isFinite(x) ? Math.trunc(x) : 0;
  }

  /** Raises Lua's usual error unless the argument is a text. */
  checkText(index: number): void {
    this.api.luaL_checklstring(this.state, index, 0);
  }

  pushNil(): void {
    this.api.lua_pushnil(this.state);
  }

  pushBoolean(value: boolean): void {
    this.api.lua_pushboolean(this.state, value ? 1 : 0);
  }

  pushNumber(value: number): void {
    this.api.lua_pushnumber(this.state, value);
  }

  pushCopy(index: number): void {
    this.api.lua_pushvalue(this.state, index);
  }

  /** @param items how many array entries to make room for. */
  pushTable(items = 0): void {
    this.api.lua_createtable(this.state, items, 0);
  }

  /** @param bytes must not be a {@link view}, which allocating may invalidate. */
  pushBytes(bytes: Uint8Array, start = 0, length = bytes.length - start): void {
    const pointer = this.#borrow(length);
    copyRange(this.machine.bytes, pointer, bytes, start, length);
    this.#pushBorrowed(pointer, length);
  }

  pushText(text: string): void {
    const pointer = this.#borrow(text.length);
    this.#write(pointer, text);
    this.#pushBorrowed(pointer, text.length);
  }

  /** Pushes `pattern` repeated to `length` bytes. */
  pushRepeated(pattern: Uint8Array, length: number): void {
    const pointer = this.#borrow(length);
    if (length > 0) this.machine.bytes.fill(pattern, pointer, pointer + length);
    this.#pushBorrowed(pointer, length);
  }

  /** Pushes a field of the table at the absolute index `table`, and returns its type. */
  pushField(table: number, name: string): number {
    this.pushText(name);
    this.api.lua_rawget(this.state, table);
    return this.type(-1);
  }

  /** Pushes an array entry of a table, and returns its type. */
  pushItem(table: number, position: number): number {
    this.api.lua_rawgeti(this.state, table, position);
    return this.type(-1);
  }

  /** Pops a value into a field of a table. A negative `table` counts with the value on the stack. */
  setField(table: number, name: string): void {
    this.pushCopy(table);
    this.pushText(name);
    this.pushCopy(-3);
    this.setEntry(-3);
    this.pop(2);
  }

  /** Pops a value into an array entry of a table. */
  setItem(table: number, position: number): void {
    this.api.lua_rawseti(this.state, table, position);
  }

  /** Pops a key and a value into a table. */
  setEntry(table: number): void {
    this.api.lua_rawset(this.state, table);
  }

  /** Pops a key, and pushes the table's next key and value; at the end it pushes nothing. Nil precedes the first key. */
  next(table: number): boolean {
    return this.api.lua_next(this.state, table) !== 0;
  }

  /** Compiles source text, pushes the function or the error message, and returns the status. */
  load(source: Uint8Array, name: string): number {
    this.machine.charge(COMPILATION_STEPS);
    const pointer = this.machine.allocate(1 + source.length + name.length + 1);
    // Lua takes a chunk that begins with an escape character for bytecode, so a space goes first.
    this.#write(pointer, ' ');
    this.machine.chargeCopy(source.length + name.length);
    this.machine.bytes.set(source, pointer + 1);
    const namePointer = pointer + 1 + source.length;
    this.#write(namePointer, `${name}\0`);
    const status = this.api.luaL_loadbuffer(this.state, pointer, 1 + source.length, namePointer);
    this.api.free(pointer);
    return status;
  }

  /** Raises the last value as a Lua error. */
  raiseValue(): never {
    this.api.lua_error(this.state);
    throw new ScriptLimitError('crash', 'lua_error returned');
  }

  /** Raises a message, preceded by the position of the calling Lua code. */
  raise(message: string): never {
    this.reserve(2);
    this.api.luaL_where(this.state, 1);
    this.pushText(message);
    this.api.lua_concat(this.state, 2);
    this.raiseValue();
  }

  /** Raises Lua's "bad argument" error. `problem` must be short. */
  raiseArgumentError(index: number, problem: string): never {
    this.#write(this.#scratch, `${problem}\0`);
    this.api.luaL_argerror(this.state, index, this.#scratch);
    throw new ScriptLimitError('crash', 'luaL_argerror returned');
  }

  /** The function `level` calls up the stack, if there is one. */
  frame(level: number): { isLua: boolean; source: string; line: number } | undefined {
    const record = this.#scratch;
    const options = record + DEBUG_RECORD.bytes;
    if (this.api.lua_getstack(this.state, level, record) === 0) return undefined;
    this.#write(options, 'Sl\0');
    this.api.lua_getinfo(this.state, options, record);
    const field = (offset: number) => this.machine.words[(record + offset) / 4]!;
    return {
      isLua: this.#cString(field(DEBUG_RECORD.what)) !== 'C',
      source: this.#cString(field(DEBUG_RECORD.source)),
      line: field(DEBUG_RECORD.currentLine) | 0,
    };
  }

  /** Pushes the function `level` calls up the stack, or nil. */
  pushCaller(level: number): void {
    const options = this.#scratch + DEBUG_RECORD.bytes;
    if (this.api.lua_getstack(this.state, level, this.#scratch) === 0) return this.pushNil();
    this.#write(options, 'f\0');
    this.api.lua_getinfo(this.state, options, this.#scratch);
  }

  /** The length that `lua_tolstring` has just reported, which is charged. */
  #exportedLength(): number {
    const length = this.machine.words[this.#scratch / 4]!;
    this.machine.charge(OBJECT_STEPS + length / EXPORTED_BYTES_PER_STEP);
    return length;
  }

  /** {@link #exportedLength} for a string that gets its own array. */
  #copiedLength(): number {
    const length = this.#exportedLength();
    if (length > INLINE_ARRAY_BYTES_MAX) this.machine.charge(EXTERNAL_ARRAY_STEPS);
    return length;
  }

  #cString(start: number): string {
    const { bytes } = this.machine;
    const end = bytes.indexOf(0, start);
    this.machine.charge(OBJECT_STEPS + (end - start) / EXPORTED_BYTES_PER_STEP);
    return bytes.toString('latin1', start, end);
  }

  /** Memory for the bytes of a new string. */
  #borrow(length: number): number {
    const pointer = length <= SCRATCH_BYTES ? this.#scratch : this.machine.allocate(length);
    this.machine.chargeCopy(length);
    return pointer;
  }

  #pushBorrowed(pointer: number, length: number): void {
    this.api.lua_pushlstring(this.state, pointer, length);
    if (pointer !== this.#scratch) this.api.free(pointer);
  }

  #write(pointer: number, text: string): void {
    const { bytes } = this.machine;
    if (text.length > LOOP_BYTES_MAX) bytes.write(text, pointer, 'latin1');
    else for (let i = 0; i < text.length; i++) bytes[pointer + i] = text.charCodeAt(i);
  }
}
