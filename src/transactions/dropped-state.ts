/** What a large attempt keeps of a key whose value it does not hold (`large/held-values.ts`). No view may see it. */
import type { FoundKey } from '../ops/key-view.ts';
import type { Version } from '../version/version.ts';
import { heldBytesOf } from './pages/sizes.ts';

const PRESENT = new Uint8Array(0);

export class DroppedState implements FoundKey {
  readonly value = PRESENT;
  readonly expiryMs: number;
  readonly version: Version;
  /** The size of the real value. */
  readonly bytes: number;

  constructor({ value, expiryMs, version }: FoundKey) {
    this.expiryMs = expiryMs;
    this.version = version;
    this.bytes = heldBytesOf(value);
  }
}
