/** The part of the `WebAssembly` global that the interpreter uses. TypeScript declares it only in its browser libraries. */

export interface WasmModule {
  readonly [Symbol.toStringTag]: 'WebAssembly.Module';
}

export type WasmFunction = (...args: number[]) => number;

export interface WasmMemory {
  readonly buffer: ArrayBuffer;
  grow(pages: number): number;
}

export interface WasmTable {
  readonly length: number;
  get(index: number): WasmFunction;
  grow(entries: number, value: WasmFunction): number;
}

export interface WasmGlobal {
  value: number;
}

export type WasmImports = Record<string, Record<string, (...args: number[]) => unknown>>;

interface WebAssemblyGlobal {
  readonly Module: {
    new (bytes: Uint8Array): WasmModule;
    imports(module: WasmModule): { module: string; name: string }[];
  };
  readonly Instance: new (module: WasmModule, imports: WasmImports) => { exports: Record<string, unknown> };
  readonly RuntimeError: new () => Error;
}

export const { WebAssembly: wasm } = globalThis as unknown as { WebAssembly: WebAssemblyGlobal };

export const PAGE_BYTES = 65536;

/** `(module (import "e" "f" (func (param i32) (result i32))) (export "f" (func 0)))` */
const ADAPTER = '0061736d01000000' + '01060160017f017f' + '020701016501660000' + '07050101660000';

let adapter: WasmModule | undefined;

/** Wraps a function from i32 to i32, because a table accepts only functions that a module exports. */
export function toWasmFunction(f: (argument: number) => number): WasmFunction {
  adapter ??= new wasm.Module(Buffer.from(ADAPTER, 'hex'));
  return new wasm.Instance(adapter, { e: { f } }).exports.f as WasmFunction;
}
