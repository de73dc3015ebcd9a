/** A growing byte string that an encoder builds for a script, which pays for each byte before it is stored. */
import { copyRange, viewOf } from '../../base/bytes.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { SCRIPT_MEMORY_BYTES_MAX, ScriptLimitError } from '../limits.ts';

const INITIAL_BYTES = 64;
const GROWTH_STEPS = 100;
const NUMBER_BYTE_STEPS = 15;

const floatBytes = new Uint8Array(8);
const floatView = viewOf(floatBytes);

export class Output {
  length = 0;
  #bytes = new Uint8Array(INITIAL_BYTES);
  readonly #lua: LuaStack;

  constructor(lua: LuaStack) {
    this.#lua = lua;
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.length++] = value;
  }

  /** Latin-1. */
  text(text: string): void {
    this.#reserve(text.length);
    for (let i = 0; i < text.length; i++) this.#bytes[this.length++] = text.charCodeAt(i);
  }

  bytes(bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#reserve(end - start);
    copyRange(this.#bytes, this.length, bytes, start, end - start);
    this.length += end - start;
  }

  /** The low `size` bytes of an integer in two's complement. */
  integer(value: bigint, size: number, isLittleEndian = false): void {
    this.#lua.machine.charge(NUMBER_BYTE_STEPS * size);
    for (let i = 0; i < size; i++)
      this.byte(Number((value >> BigInt(8 * (isLittleEndian ? i : size - 1 - i))) & 0xffn));
  }

  float(value: number, size: 4 | 8, isLittleEndian = false): void {
    if (size === 4) floatView.setFloat32(0, value, isLittleEndian);
    else floatView.setFloat64(0, value, isLittleEndian);
    this.bytes(floatBytes, 0, size);
  }

  /** Pushes the bytes as a Lua string. */
  push(): void {
    this.#lua.pushBytes(this.#bytes, 0, this.length);
  }

  #reserve(count: number): void {
    const { machine } = this.#lua;
    machine.charge(count);
    if (this.length + count <= this.#bytes.length) return;
    // It could never become a Lua string, and a long run has the steps for gigabytes.
    if (this.length + count > SCRIPT_MEMORY_BYTES_MAX) throw new ScriptLimitError('memory');
    machine.charge(GROWTH_STEPS);
    const doubled = Math.min(2 * this.#bytes.length, SCRIPT_MEMORY_BYTES_MAX);
    const larger = new Uint8Array(Math.max(this.length + count, doubled));
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}
