import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { TextFile } from '../ports/text-file.ts';
import { exists, replaceText } from './data-directory.ts';

/** Reads a small text file. Returns undefined on any error. */
export function readText(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

export function systemTextFile(directory: string, name: string): TextFile {
  const path = resolve(directory, name);
  return {
    read: async () => ((await exists(path)) ? readFile(path, 'utf8') : ''),
    replace: (text) => replaceText(path, text),
  };
}
