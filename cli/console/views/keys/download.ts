/** Saves a key's value as a file. */
import { hasCode } from '../../api/api-error.ts';
import { escapeKey } from './escapes.ts';
import { type Entry, readKey } from './key-requests.ts';

/** An entry has only one page of a collection, so that is read again. Resolves with the reason if nothing was saved. */
export async function download(key: Uint8Array, shown: Entry): Promise<string | undefined> {
  try {
    const entry = shown.type === 'string' ? shown : await readKey(key, { isWhole: true });
    if (entry === null) return 'the key no longer exists.';
    save(escapeKey(key), entry);
    return undefined;
  } catch (error) {
    return hasCode(error, 'TOO_LARGE')
      ? `the ${shown.type} is too large. Use kvcli get.`
      : (error as Error).message;
  }
}

/** The fixed type and extension keep a stored page or program from being opened as one. */
export function save(name: string, { type, value }: Pick<Entry, 'type' | 'value'>): void {
  const href = URL.createObjectURL(new Blob([value], { type: 'application/octet-stream' }));
  const file = `${name.replace(/[^\w-]+/g, '_').slice(0, 100)}.${type === 'string' ? 'bin' : 'json'}`;
  Object.assign(document.createElement('a'), { href, download: file }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
