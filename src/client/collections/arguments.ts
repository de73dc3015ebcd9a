/** Turns the arguments of the typed methods into commands. Each function throws a definite KvError for an invalid one. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { integerOr, type SetOptions } from '../options/options.ts';
import type { CommandArgument, GivenCommand } from '../requests/command-request.ts';
import { listOf } from '../requests/iterables.ts';
import { isBytesLike, keyBytes } from '../requests/operations.ts';

/** One element or several. A Uint8Array is one. */
export type Elements = CommandArgument | Iterable<CommandArgument>;

/** Sets the expiry of the whole key, in the same step as the write. With neither option, the key keeps its expiry. */
export type ExpiryOptions = Pick<SetOptions, 'ttlMs' | 'expiresAtMs'>;

export const EXPIRY = ['ttlMs', 'expiresAtMs'];

export function on(name: string, key: BytesLike, ...args: CommandArgument[]): GivenCommand {
  return { name, args: [keyBytes(key), ...args] };
}

/** @param items may be none, or too many to spread into a call. */
export function onEach(
  name: string,
  key: BytesLike,
  items: readonly CommandArgument[],
  flags: readonly string[] = [],
): GivenCommand {
  return { name, args: [keyBytes(key), ...flags, ...items], isEmpty: items.length === 0 };
}

export function onKeys(name: string, keys: Iterable<BytesLike>): GivenCommand {
  const args = listOf(keys, 'keys').map(keyBytes);
  return { name, args, isEmpty: args.length === 0 };
}

export function isElement(given: unknown): given is CommandArgument {
  return isBytesLike(given) || typeof given === 'number' || typeof given === 'bigint';
}

export function oneOrMany(elements: Elements): CommandArgument[] {
  return isElement(elements) ? [elements] : listOf(elements);
}

/** Refuses text, which a command could take for one of its keywords. */
export function numberOf(given: number, what: string): number {
  if (typeof given === 'number' && !Number.isNaN(given)) return given;
  throw definite(
    'BAD_REQUEST',
    `${what} must be a number, not ${typeof given === 'number' ? given : typeof given}`,
  );
}

/** Refuses a negative count, which has another meaning in several commands. */
export function countOf(given: number, what = 'count'): number {
  return integerOr(numberOf(given, what), 0, 0, Number.MAX_SAFE_INTEGER, what);
}

export function choiceOf<T extends string>(given: T, choices: readonly T[], what: string): T {
  if (choices.includes(given)) return given;
  throw definite('BAD_REQUEST', `${what} must be one of ${choices.join(', ')}, not ${String(given)}`);
}
