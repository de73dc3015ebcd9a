/** The rows that measure scans, and the check that a scan returns each key exactly once. */
import { grouped } from '../../harness/table.ts';
import { indexOfKey } from '../../load/payload.ts';
import { type BatchConnection, type CommandArgs, itemsOf, textOf } from '../../protocols/batch-connection.ts';
import type { ClusterStore } from './cluster-store.ts';
import { type Figure, inSeconds, moreThan, rounded } from './figure.ts';
import type { Store } from './store.ts';

const RARE_PREFIX = 'rare:';
const RARE_KEYS = Array.from({ length: 10 }, (_, i) => `${RARE_PREFIX}${i}`);
const LARGE_PAGES = ['COUNT', '10000'];
/** Of `key:`. No other key of the benchmark starts with it. */
const FIRST_BYTE = 'k'.charCodeAt(0);

/** Which of the permanent keys a scan has returned. */
export class SeenKeys {
  count = 0;
  readonly #isSeen: Uint8Array;

  constructor(keys: number) {
    this.#isSeen = new Uint8Array(keys);
  }

  /** Ignores other keys. @throws Error if the key was returned before. */
  add(key: Uint8Array): void {
    if (key[0] !== FIRST_BYTE) return;
    const index = indexOfKey(key, 0);
    if (index >= this.#isSeen.length) return;
    if (this.#isSeen[index] === 1) throw new Error(`the scan returned ${Buffer.from(key)} twice`);
    this.#isSeen[index] = 1;
    this.count++;
  }

  /** @throws Error if a key is missing. */
  checkComplete(): void {
    const keys = this.#isSeen.length;
    if (this.count < keys)
      throw new Error(`the scan returned ${grouped(this.count)} of ${grouped(keys)} keys`);
  }
}

/** One pass of SCAN, which can continue with other options. */
class CursorScan {
  isDone = false;
  readonly #store: Store;
  readonly #connection: BatchConnection;
  readonly #onKey: (key: Uint8Array) => void;
  #cursor = '0';

  constructor(store: Store, connection: BatchConnection, onKey: (key: Uint8Array) => void) {
    this.#store = store;
    this.#connection = connection;
    this.#onKey = onKey;
  }

  async advance(options: CommandArgs, limitS: number): Promise<void> {
    const endS = this.#store.nowS() + limitS;
    while (!this.isDone && this.#store.nowS() < endS) {
      const [cursor, keys] = itemsOf(await this.#connection.call(['SCAN', this.#cursor, ...options]));
      if (cursor === undefined) throw new Error('SCAN returned no cursor');
      for (const key of itemsOf(keys)) if ('bytes' in key) this.#onKey(key.bytes);
      this.#cursor = textOf(cursor);
      this.isDone = this.#cursor === '0';
    }
  }
}

/** Measures the start of a SCAN without options, then finishes it with large pages to check that no key is missing. */
export function scanCost(store: Store): Promise<Figure> {
  const { durationS, waitS } = store.settings;
  return store.withConnection(async (connection) => {
    await new CursorScan(store, connection, () => {}).advance([], durationS / 2);
    const seen = new SeenKeys(store.keys);
    const scan = new CursorScan(store, connection, (key) => seen.add(key));
    const cpuUs = (await store.cpuOf(() => scan.advance([], 2 * durationS))) / seen.count;
    await scan.advance(LARGE_PAGES, waitS);
    if (!scan.isDone)
      return store.inSets(
        cpuUs,
        `a full scan takes more than ${rounded(waitS)} s; checked ${grouped(seen.count)} keys`,
      );
    seen.checkComplete();
    return store.inSets(cpuUs);
  });
}

/** Uses the client library, whose scan takes a prefix. */
export function prefixScanTime(store: ClusterStore): Promise<Figure> {
  return timeRareKeys(store, (found) =>
    store.withClient(async (client) => {
      const signal = AbortSignal.timeout(store.waitMs);
      try {
        for await (const { key } of client.scan({ prefix: RARE_PREFIX, signal }))
          found.push(Buffer.from(key).toString());
        return true;
      } catch (error) {
        if (signal.aborted) return false;
        throw error;
      }
    }),
  );
}

export function matchScanTime(store: Store): Promise<Figure> {
  return timeRareKeys(store, (found) =>
    store.withConnection(async (connection) => {
      const scan = new CursorScan(store, connection, (key) => found.push(Buffer.from(key).toString()));
      await scan.advance(['MATCH', `${RARE_PREFIX}*`, ...LARGE_PAGES], store.settings.waitS);
      return scan.isDone;
    }),
  );
}

/** @param scan returns whether it finished in time. */
async function timeRareKeys(store: Store, scan: (found: string[]) => Promise<boolean>): Promise<Figure> {
  await store.sendEach(0, RARE_KEYS.length, (i) => ['SET', RARE_KEYS[i]!, 'v'], 'OK');
  const found: string[] = [];
  const startS = store.nowS();
  if (!(await scan(found))) return moreThan(store.settings.waitS, `found ${found.length} keys`);
  const seconds = store.nowS() - startS;
  if (found.sort().join() !== RARE_KEYS.join())
    throw new Error(`the scan returned the wrong keys: ${found.join(', ')}`);
  return inSeconds(seconds, `${rounded((seconds * 1e6) / store.keys)} µs per stored key`);
}
