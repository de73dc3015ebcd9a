/** Completion of file names. */
import { readdirSync } from 'node:fs';
import { escapeControls } from '../../src/base/terminal-text.ts';

/** The paths that start with `fragment`. Both are backslash-escaped, as typed. Directories end with a slash. */
export function completePath(fragment: string): string[] {
  const typed = fragment.replace(/\\(.)/g, '$1');
  const folder = typed.slice(0, typed.lastIndexOf('/') + 1);
  const prefix = typed.slice(folder.length);
  try {
    return (
      readdirSync(folder || '.', { withFileTypes: true })
        .filter(({ name }) => name.startsWith(prefix) && (prefix !== '' || !name.startsWith('.')))
        // The line editor prints completions unescaped.
        .filter(({ name }) => escapeControls(name) === name)
        .map((entry) => `${folder}${entry.name}${entry.isDirectory() ? '/' : ''}`)
        .map((path) => path.replace(/[\s'"\\#]/g, '\\$&'))
        .sort()
    );
  } catch {
    return [];
  }
}
