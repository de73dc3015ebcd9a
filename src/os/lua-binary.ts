/**
 * The Lua binary of the wasmoon-lua5.1 package (MIT), which is Lua 5.1.5 (MIT, https://www.lua.org/license.html) built with
 * Emscripten. The package's JavaScript is never loaded, because it gives Lua access to files and processes.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { LuaBinary } from '../ports/lua-binary.ts';

export const installedLuaBinary: LuaBinary = {
  read() {
    const require = createRequire(import.meta.url);
    return readFileSync(require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm'));
  },
};
