/** Reads the JSON file of `kvd --config`. */
import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { messageOf } from '../../src/base/errors.ts';
import { fileError } from '../system-error.ts';
import { readParts, splitMember } from '../transfer/input/json-parts.ts';
import { decodeText } from '../transfer/input/text.ts';
import { UsageError } from '../usage-error.ts';

export interface ConfigFile {
  readonly path: string;
  readonly content: unknown;
  readonly warnings: readonly string[];
}

/** @throws UsageError if the file is unreadable or not valid JSON. */
export async function readConfigFile(path: string): Promise<ConfigFile> {
  const bytes = await readFile(path).catch((error: unknown) => {
    throw fileError('read', path, error);
  });
  try {
    const text = decodeText(bytes);
    const content: unknown = JSON.parse(text);
    const warnings = (await repeatedKeys(Buffer.from(text))).map(
      (key) => `${path} has the key ${JSON.stringify(key)} more than once; the last value applies`,
    );
    return { path, content, warnings };
  } catch (error) {
    throw new UsageError(`${path} is not valid JSON: ${messageOf(error)}`, { cause: error });
  }
}

async function repeatedKeys(json: Buffer): Promise<string[]> {
  const [seen, repeated] = [new Set<string>(), new Set<string>()];
  for await (const { bytes } of readParts(Readable.from([json]), 'object', json.length)) {
    const name = bytes && splitMember(bytes)?.name;
    if (name !== undefined) (seen.has(name) ? repeated : seen).add(name);
  }
  return [...repeated];
}
