/** The Lua 5.1 interpreter's WebAssembly binary as a port. */

export interface LuaBinary {
  /** Called once, when the first script is compiled. */
  read(): Uint8Array;
}
