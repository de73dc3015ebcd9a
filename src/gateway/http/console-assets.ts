/** The console's files in memory. A node reads them at the first request, so an unused console costs nothing. */
import { gunzipSync } from 'node:zlib';
import { crc32 } from '../../base/crc32.ts';
import type { ConsoleFiles } from '../../ports/console-files.ts';

export const PAGE = 'index.html';

/** Media types by file name. No other name reaches the file system. */
export const ASSET_TYPES: ReadonlyMap<string, string> = new Map([
  [PAGE, 'text/html'],
  ['app.js', 'text/javascript'],
  ['app.css', 'text/css'],
  ['icon.svg', 'image/svg+xml'],
  ['licenses.txt', 'text/plain'],
]);

export interface Asset {
  readonly plain: Uint8Array;
  readonly gzipped: Uint8Array;
  /** Weak, because both encodings share it. It depends only on the content, so all nodes of a release agree on it. */
  readonly etag: string;
}

export class ConsoleAssets {
  readonly #files: ConsoleFiles | undefined;
  #loading: Promise<ReadonlyMap<string, Asset>> | undefined;

  constructor(files: ConsoleFiles | undefined) {
    this.#files = files;
  }

  /** Undefined if the installation lacks the console. After that, or after an error, the next call reads again. */
  async get(name: string): Promise<Asset | undefined> {
    let asset: Asset | undefined;
    try {
      this.#loading ??= this.#load();
      asset = (await this.#loading).get(name);
      return asset;
    } finally {
      if (asset === undefined) this.#loading = undefined;
    }
  }

  /** Reads all files together, so that they are of one release even if the installation is upgraded later. */
  async #load(): Promise<ReadonlyMap<string, Asset>> {
    const assets = new Map<string, Asset>();
    for (const name of ASSET_TYPES.keys()) {
      const gzipped = await this.#files?.readGzipped(name);
      if (gzipped === undefined) return new Map();
      const plain = gunzipSync(gzipped);
      const etag = `W/"${plain.length.toString(16)}-${crc32(plain).toString(16)}"`;
      assets.set(name, { plain, gzipped, etag });
    }
    return assets;
  }
}
