/**
 * Persists this node's SWIM incarnation number, which rises at every start and with every refutation. Nothing waits for
 * the write: if it is lost, the next refutation raises the number again.
 */
import { messageOf } from '../../base/errors.ts';
import type { Log } from '../../ports/log.ts';
import { decodeBody, encodeBody, integerField } from '../../wire/body.ts';
import { INCARNATION_MAX } from './member-claim.ts';

export interface IncarnationStorage {
  read(): Uint8Array | undefined;
  write(value: Uint8Array, done: (error: Error | undefined) => void): void;
}

/** A stored value above this is treated as corrupt, because it would leave too little room for refutations. */
const STORED_MAX = INCARNATION_MAX / 2;

export class StoredIncarnation {
  readonly #storage: IncarnationStorage;
  readonly #log: Log;

  constructor(storage: IncarnationStorage, log: Log) {
    this.#storage = storage;
    this.#log = log;
  }

  /** The incarnation for this run: the stored one plus 1, or 1 if none is stored. */
  next(): number {
    const bytes = this.#storage.read();
    const body = bytes === undefined ? undefined : decodeBody(bytes);
    const stored = body === undefined ? 0 : (integerField(body, 'incarnation', 0, STORED_MAX) ?? 0);
    this.save(stored + 1);
    return stored + 1;
  }

  save(incarnation: number): void {
    this.#storage.write(encodeBody({ incarnation }), (error) => {
      if (error === undefined) return;
      this.#log.debug('could not store the incarnation', { incarnation, error: messageOf(error) });
    });
  }
}
