/** A node that advertises `0.0.0.0` or `[::]` gives each client the host that the client has connected to. */
import { type Address, withReachedHost } from '../ports/network.ts';

interface NamedAddresses {
  readonly name: string;
  readonly address: Address;
  readonly http?: Address | undefined;
}

/**
 * Leaves other members as they are, because the client's connection says nothing about them.
 * @param self this node's name.
 */
export function asReached<T extends NamedAddresses>(
  member: T,
  self: string,
  reached: Address | undefined,
): T {
  const { name, address, http } = member;
  if (name !== self) return member;
  return {
    ...member,
    address: withReachedHost(address, reached),
    ...(http !== undefined && { http: withReachedHost(http, reached) }),
  };
}
