/** Which node the client library would send a request to: the first replica of the key. */
import { definite } from '../../../src/base/errors.js';
import { parseConfig } from '../../../src/membership/cluster-config.js';
import { SlotOwners } from '../../../src/membership/slot-owners.js';
import type { Address } from '../../../src/ports/network.js';
import { loadKeyHasher } from '../../../src/ring/hash.js';
import { slotOf } from '../../../src/ring/slot.js';
import { RING } from '../../../src/wire/message-type.js';
import type { ControlConnection } from '../../protocols/control-connection.js';

export type HomeOf = (key: Uint8Array) => Address;

/** @throws KvError what the node answered, or `PROTOCOL` when that is no configuration. */
export async function fetchHomes(control: ControlConnection): Promise<HomeOf> {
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
