/**
 * Declares `Symbol.asyncDispose`, so that the library's types also compile in projects that have neither the
 * `esnext.disposable` library nor `@types/node`. The declaration merges with theirs. Node.js has the symbol from 20.4.
 */
declare global {
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

export {};
