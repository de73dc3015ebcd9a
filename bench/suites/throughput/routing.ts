/** Routes as the client library does: to the first replica of the key. */
import { definite } from '../../../src/base/errors.ts';
import { parseConfig } from '../../../src/membership/config/cluster-config.ts';
import { SlotOwners } from '../../../src/membership/config/slot-owners.ts';
import type { Address } from '../../../src/ports/network.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { RING } from '../../../src/wire/message-type.ts';
import type { ControlConnection } from '../../protocols/control-connection.ts';

export type Router = (key: Uint8Array) => Address;

/** @throws KvError the node's error, or `PROTOCOL` if the response has no configuration. */
export async function fetchRouter(control: ControlConnection): Promise<Router> {
  const config = parseConfig(await control.request(RING));
  if (config === undefined)
    throw definite('PROTOCOL', `${control.address} replied to RING without a configuration`);
  const hasher = await loadKeyHasher();
  const slots = new SlotOwners(config, hasher);
  return (key) => {
    hasher.hash(key);
    return config.members[slots.owners(slotOf(hasher.hi))[0]!]!.address;
  };
}
