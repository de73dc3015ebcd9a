/** Names a key in a log line that asks the operator to act on it. */
import { latin1 } from '../base/bytes.ts';
import { databaseField, userKey } from '../base/databases.ts';

/** The whole key, in a form that `kvcli` accepts. */
export function keyFields(stored: Uint8Array): Record<string, string | number> {
  const key = userKey(stored);
  const text = latin1(key);
  const name = /^[ -~]+$/.test(text) ? { key: text } : { hexKey: Buffer.from(key).toString('hex') };
  return { ...name, ...databaseField(stored) };
}
