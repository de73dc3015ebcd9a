/** Collects the invalidations of a tracking connection, in bounded memory. */
import { latin1 } from '../../../../src/base/bytes.ts';
import type { Reply } from '../../../../src/wire/resp/reply-reader.ts';

const BYTES_MAX = 128 * 1024 * 1024;
/** What a name takes in a set, beside its bytes. */
const NAME_BYTES = 64;

export class ChangedNames {
  #names = new Set<string>();
  #bytes = 0;
  #wasReset = false;

  onPush(push: Reply): void {
    const [kind, keys] = push.type === 'push' ? push.items : [];
    if (kind === undefined || !('bytes' in kind) || latin1(kind.bytes) !== 'invalidate') return;
    if (keys === undefined || !('items' in keys)) this.#wasReset = true;
    else for (const key of keys.items) if ('bytes' in key) this.#add(latin1(key.bytes));
  }

  /** The names since the last call, in Latin-1, and why others may be missing. @param resetCause explains a null invalidation. */
  take(resetCause: string): { names: string[]; gap: string | undefined } {
    const overflow = this.#bytes > BYTES_MAX ? 'too many keys changed at once' : undefined;
    const taken = { names: [...this.#names], gap: this.#wasReset ? resetCause : overflow };
    [this.#names, this.#bytes, this.#wasReset] = [new Set(), 0, false];
    return taken;
  }

  #add(name: string): void {
    if (this.#bytes > BYTES_MAX || this.#names.has(name)) return;
    this.#names.add(name);
    this.#bytes += name.length + NAME_BYTES;
  }
}
