/** Reads binary values from a string argument, for a decoder. The string is not copied, so a call costs only what it reads. */
import type { LuaStack } from '../interpreter/lua-stack.ts';

const NUMBER_BYTE_STEPS = 15;

export class Input {
  at = 0;
  readonly length: number;
  readonly #start: number;
  readonly #lua: LuaStack;
  readonly #onShortage: () => never;

  /** @param onShortage raises the error for a read past the end. */
  constructor(lua: LuaStack, index: number, onShortage: () => never) {
    lua.checkText(index);
    const { start, length } = lua.locate(index);
    this.#start = start;
    this.length = length;
    this.#lua = lua;
    this.#onShortage = onShortage;
  }

  /** Moves on, and returns the address of the bytes that it passed. */
  skip(size: number): number {
    if (this.at + size > this.length) this.#onShortage();
    this.at += size;
    return this.#start + this.at - size;
  }

  byte(): number {
    return this.#lua.machine.bytes[this.skip(1)]!;
  }

  /** Only the low 64 bits count. */
  integer(size: number, isSigned: boolean, isLittleEndian = false): number {
    const start = this.skip(size);
    this.#lua.machine.charge(NUMBER_BYTE_STEPS * size);
    let value = 0n;
    for (let i = 0; i < size; i++)
      value = (value << 8n) | BigInt(this.#lua.machine.bytes[start + (isLittleEndian ? size - 1 - i : i)]!);
    const bits = 8 * Math.min(size, 8);
    return Number(isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value));
  }

  float(size: 4 | 8, isLittleEndian = false): number {
    const start = this.skip(size);
    this.#lua.machine.charge(NUMBER_BYTE_STEPS * size);
    const { bytes } = this.#lua.machine;
    if (size === 4) return isLittleEndian ? bytes.readFloatLE(start) : bytes.readFloatBE(start);
    return isLittleEndian ? bytes.readDoubleLE(start) : bytes.readDoubleBE(start);
  }

  /** The number of bytes before the next zero byte; undefined if there is none. */
  lengthToZero(): number | undefined {
    const { machine } = this.#lua;
    const start = this.#start + this.at;
    // Lua puts a zero byte after every string.
    const length = machine.bytes.indexOf(0, start) - start;
    machine.chargeCopy(length);
    return this.at + length < this.length ? length : undefined;
  }

  /** Reads a string onto the Lua stack. */
  pushString(length: number): void {
    this.#lua.api.lua_pushlstring(this.#lua.state, this.skip(length), length);
  }
}
