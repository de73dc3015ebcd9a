/** Warns of an advertised address to which other machines cannot connect. A node logs the warning, and the status shows it. */
import { isWildcard } from '../ports/network.js';

export function addressWarnings(advertised = ''): string[] {
  if (!isWildcard(advertised)) return [];
  return [
    `advertising ${advertised}, at which nodes on other machines cannot reach it: restart it with --advertise HOST:PORT before adding nodes`,
  ];
}
