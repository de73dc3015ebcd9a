/** The client of a request, as reports name it. */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import type { Origin } from '../../base/origin.ts';
import { hostOf } from '../../service/access/denial-log.ts';
import type { Caller } from '../../service/access/principal.ts';
import type { ClientLabel } from './load-table.ts';

const NAME_LENGTH_MAX = 256;
/** The requests of younger connections are grouped by host, or a client that connects for each request would never show. */
const YOUNG_CONNECTION_MS = 1000;

export interface Sender {
  readonly origin: Origin;
  /** Monotonic. */
  readonly openedMs: number;
  label(): ClientLabel;
}

export function labelOf(
  { address, principal }: Pick<Caller, 'address' | 'principal'>,
  given: string,
): ClientLabel {
  // A mere slice would keep the whole name in memory.
  const name = given.length <= NAME_LENGTH_MAX ? given : latin1(latin1Bytes(given.slice(0, NAME_LENGTH_MAX)));
  return { address, name, user: principal.name };
}

/** The name of a client's row. The connections of one host that have the same name and user share it. */
export function groupOf({ address, name, user }: ClientLabel, connectionAgeMs: number): string {
  const isShared = name !== '' || connectionAgeMs < YOUNG_CONNECTION_MS;
  return `${isShared ? hostOf(address) : address} ${user} ${name}`;
}

/** The host or the connection that a client's row stands for. */
export function addressOfGroup(group: string): string {
  return group.split(' ', 1)[0]!;
}
