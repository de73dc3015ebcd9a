/** Groups the senders of requests into the rows of a report. */

import type { Origin } from '../../base/origin.ts';
import type { ClientLabel } from '../../service/access/client-label.ts';
import { hostOf } from '../../service/access/denial-log.ts';

/** The requests of younger connections are grouped by host, or a client that connects for each request would never show. */
const YOUNG_CONNECTION_MS = 1000;

export interface Sender {
  readonly origin: Origin;
  /** Monotonic. */
  readonly openedMs: number;
  label(): ClientLabel;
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
