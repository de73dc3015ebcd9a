/** A client that predates streams would take their type for a malformed reply, and drop its connection. */
import { definite, type KvError } from '../../base/errors.js';

export function streamRefusal(): KvError {
  return definite('WRONG_TYPE', 'a key holds a stream; upgrade this client to read streams');
}
