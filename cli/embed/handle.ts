/** Builds the part of the returned object that a node and a cluster have in common. */
import type { ServerOptions } from '../../src/options/table.ts';
import type { Embedded } from './types.ts';

/** @param shutDown is called at most once. */
export function handleOf(
  addresses: readonly string[],
  { tlsCert }: ServerOptions,
  shutDown: () => Promise<void>,
): Embedded {
  let closing: Promise<void> | undefined;
  const close = () => (closing ??= shutDown());
  const url = `${tlsCert === '' ? 'quoral' : 'quorals'}://${addresses.join(',')}`;
  // Every supported version of Node.js has the symbol, but the sandbox of a test runner may not.
  return {
    addresses,
    url,
    close,
    [Symbol.asyncDispose ?? Symbol.for('nodejs.asyncDispose')]: close,
  } as Embedded;
}
