/** What a client gets in place of the values that its release does not know. */
import { definite, type KvError } from '../../base/errors.js';
import { isCollection, type Value } from '../../collections/collection.js';
import type { CLIENT_HELLO } from '../../wire/handshake-messages.js';
import type { Infer } from '../../wire/schema.js';

/** What the client's HELLO says that it knows. */
export type ClientFeatures = Infer<typeof CLIENT_HELLO>;

/** A client that predates streams would take their type for a malformed reply, and drop its connection. */
export function streamRefusal(): KvError {
  return definite('WRONG_TYPE', 'a key holds a stream; upgrade this client to read streams');
}

/** A hash loses the TTLs and the order of its fields if the client predates them. @param value is flat, and has no expired fields. */
export function valueFor(knows: ClientFeatures, value: Value): Value {
  if (!isCollection(value)) return value;
  const known = knows.fieldOrder ? value : value.sorted();
  return knows.fieldTtls ? known : known.exported(false);
}
