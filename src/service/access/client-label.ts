/** The client of a request, as reports name it. */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import type { Caller } from './principal.ts';

const NAME_LENGTH_MAX = 256;

export interface ClientLabel {
  readonly address: string;
  readonly name: string;
  readonly user: string;
}

export function labelOf(
  { address, principal }: Pick<Caller, 'address' | 'principal'>,
  given: string,
): ClientLabel {
  // A mere slice would keep the whole name in memory.
  const name = given.length <= NAME_LENGTH_MAX ? given : latin1(latin1Bytes(given.slice(0, NAME_LENGTH_MAX)));
  return { address, name, user: principal.name };
}
