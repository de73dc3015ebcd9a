/** What a gateway keeps of a client's request until its reply, for the load tables and the slow log. It keeps no value. */
import { latin1 } from '../../base/bytes.ts';
import { DATABASE_PREFIX_BYTES, storedKey } from '../../base/databases.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';
import type { RequestKind } from '../../base/origin.ts';

export const TRACED_KEYS_MAX = 16;

/** Its multiples spread evenly over [0, 1), so repeated requests cover all positions. */
const GOLDEN_FRACTION = (Math.sqrt(5) - 1) / 2;
let phase = 0;

export class RequestTrace {
  readonly command: string;
  /** What a native CHANGE or COMMAND does, such as `xadd`. */
  operation: string | undefined;
  kind: RequestKind;
  /** The SHA-1 of its first script, or the name of its function. */
  script: string | undefined;
  /** Distinct stored keys in Latin-1. The first is the request's first. */
  keys: readonly string[] = [];
  /** How many of the request's keys each later one stands for. */
  keyWeight = 1;

  constructor(command: string, kind: RequestKind) {
    this.command = command;
    this.kind = kind;
  }

  setKey(database: number, key: Uint8Array): this {
    return this.setKeys(database, 1, () => key);
  }

  /** Keeps the first key and a sample of the others, so its cost is bounded. @param keyAt may return anything that a client has sent. */
  setKeys(database: number, count: number, keyAt: (index: number) => unknown): this {
    const keys: string[] = [];
    const stride = Math.max(1, Math.ceil((count - 1) / (TRACED_KEYS_MAX - 1)));
    if (stride > 1) phase = (phase + GOLDEN_FRACTION) % 1;
    for (let i = 0; i < count; i += i === 0 ? 1 + Math.floor(phase * stride) : stride) {
      const key = keyAt(i);
      if (!isKey(key)) continue;
      const name = latin1(storedKey(database, key));
      if (!keys.includes(name)) keys.push(name);
    }
    this.keys = keys;
    this.keyWeight = stride;
    return this;
  }
}

function isKey(key: unknown): key is Uint8Array {
  return key instanceof Uint8Array && key.length > 0 && key.length <= KEY_BYTES_MAX + DATABASE_PREFIX_BYTES;
}
