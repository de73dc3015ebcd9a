/** What a session has left in its directory, so that a reopen can tell beforehand whether that is still there. */
import type { Directory } from '../../ports/directory.ts';
import type { FoundFiles } from '../../ports/storage-engine.ts';
import { dataName } from './data-file.ts';
import type { LogState } from './log-state.ts';
import { ManifestFiles } from './manifest.ts';

export class ClosedStore {
  readonly #place: string | undefined;
  readonly #secret: string | undefined;
  /** The durable bytes of each data file. */
  readonly #sizes: readonly (readonly [name: string, bytes: number])[];

  /** @param place where the directory was when the session began. */
  constructor({ files, secret, manifests }: LogState, place: string | undefined) {
    this.#place = place;
    this.#secret = manifests.exist ? secret.join() : undefined;
    this.#sizes = files
      .all()
      .map(({ number, kept, synced }) => [dataName(number), Math.min(kept, synced) * 4]);
  }

  /** Changes nothing. A complete store may be in another place, as after its disk was mounted again. */
  async findIn(directory: Directory): Promise<FoundFiles> {
    const names =
      (await directory.stat('.')) === undefined ? new Map<string, number>() : await directory.list();
    const secret = (await new ManifestFiles(directory).read(names))?.secret.join();
    if (secret !== undefined && secret !== (this.#secret ?? secret)) return 'other store';
    if (this.#sizes.every(([name, bytes]) => (names.get(name) ?? -1) >= bytes)) return 'complete';
    const place = await directory.place();
    return place !== undefined && place === this.#place ? 'incomplete' : 'other directory';
  }
}
