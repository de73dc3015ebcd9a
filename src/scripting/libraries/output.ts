/** A growing byte string that an encoder builds for a script, which pays for each byte before it is stored. */
import { copyRange } from '../../base/bytes.js';
import type { LuaStack } from '../interpreter/lua-stack.js';

const INITIAL_BYTES = 64;
const GROWTH_STEPS = 100;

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

  /** Pushes the bytes as a Lua string. */
  push(): void {
    this.#lua.pushBytes(this.#bytes, 0, this.length);
  }

  #reserve(count: number): void {
    const { machine } = this.#lua;
    machine.charge(count);
    if (this.length + count <= this.#bytes.length) return;
    machine.charge(GROWTH_STEPS);
    const larger = new Uint8Array(Math.max(this.length + count, 2 * this.#bytes.length));
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}
