/** Deletes all keys of a database, or of the store, and spares later writes (`src/docs/eviction.md`). */

import { latin1 } from '../../../base/bytes.ts';
import { indefinite, KvError } from '../../../base/errors.ts';
import { guardAgainstLoads } from '../../../membership/availability.ts';
import type { VersionPage } from '../../listing/ranges/by-slot/scan-page.ts';
import { Fence } from './fence.ts';
import { FlushMember } from './flush-member.ts';
import { type FlushedKeysOptions, flushedKeys } from './flushed-keys.ts';
import type { FlushParts } from './quorum-rounds.ts';
import { QuorumRounds } from './quorum-rounds.ts';
import { FLUSHED_KEYS_MAX } from './rpcs.ts';

export interface FlushRequest {
  /** Undefined for all databases. */
  readonly database: number | undefined;
  /** 0 for the defaults. */
  readonly r: number;
  readonly w: number;
  /** Called before each page, because the caller's rules may change. @throws KvError */
  readonly requireAccess: () => void;
  /** Deletes stored keys with plain writes, whatever their versions are. @throws KvError */
  readonly deletePlainly: (keys: readonly Uint8Array[]) => Promise<unknown>;
}

export class Flushes {
  readonly handlers: FlushMember['handlers'];
  readonly #parts: FlushParts;
  readonly #reads: FlushedKeysOptions['reads'];

  /** @param onEnded called when any node's fenced flush has ended. */
  constructor(parts: FlushParts, reads: FlushedKeysOptions['reads'], onEnded: () => void) {
    this.handlers = new FlushMember(parts, parts.hasher, onEnded).handlers;
    this.#parts = parts;
    this.#reads = reads;
  }

  /** @throws KvError, which is indeterminate if any key may have been deleted. */
  async run(request: FlushRequest): Promise<void> {
    request.requireAccess();
    const requireNoLoad = guardAgainstLoads(this.#parts.coordinator);
    const fence = await this.#hold(request, new QuorumRounds(this.#parts, this.handlers, requireNoLoad));
    let deleted = 0;
    try {
      await fence?.begin();
      const { placement } = this.#parts.coordinator;
      for await (const page of flushedKeys({ ...request, reads: this.#reads, placement })) {
        request.requireAccess();
        requireNoLoad();
        await deletePage(page, fence, request);
        deleted += page.length;
      }
      await fence?.requireUnbreached();
    } catch (error) {
      // The error is definite only if nothing was deleted. Once there is a fence, atomic operations may have deleted old keys.
      if (!(error instanceof KvError) || (deleted === 0 && fence === undefined)) throw error;
      throw indefinite(error.code, `${error.message}, after ${deleted} keys were deleted`, error);
    } finally {
      await fence?.end();
    }
  }

  /** Undefined if the cluster cannot be fenced. */
  async #hold({ database, r, w }: FlushRequest, rounds: QuorumRounds): Promise<Fence | undefined> {
    const parts = this.#parts;
    const fence = await Fence.hold({ parts, rounds, database, r, w });
    if (fence !== undefined) return fence;
    parts.log.warn(
      'a flush may delete concurrent writes, because some versions are about a day or more ahead of the clock',
    );
    return undefined;
  }
}

async function deletePage(
  page: VersionPage['keys'],
  fence: Fence | undefined,
  request: FlushRequest,
): Promise<void> {
  // A corrupt record may be newer than the fence, so its replica may refuse the tombstone.
  const corrupt = new Set(page.filter(({ version }) => version === undefined).map(({ key }) => latin1(key)));
  for (let at = 0; at < page.length; at += FLUSHED_KEYS_MAX) {
    const keys = page.slice(at, at + FLUSHED_KEYS_MAX).map(({ key }) => key);
    const left = (await fence?.delete(keys, (key) => corrupt.has(latin1(key)))) ?? keys;
    if (left.length > 0) await request.deletePlainly(left);
  }
}
