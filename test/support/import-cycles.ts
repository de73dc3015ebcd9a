/**
 * Finds cycles of value imports between files. In such a cycle the entry point decides which module runs first, so a module can
 * read a binding before it is initialized. Type-only imports are erased, and count only with `countsTypes`.
 */
import { importedFile, importsOf } from './source-imports.ts';
import { readSource } from './source-text.ts';
import type { Finding } from './tidy.ts';

/** Reports at least one cycle for every group of files that import each other, at the import that closes it. */
export function checkImportCycles(
  files: readonly { readonly path: string; readonly text: string }[],
  { countsTypes = false } = {},
): Finding[] {
  const unvisited = new Map(files.map(({ path, text }) => [path, text]));
  const paths = new Set(unvisited.keys());
  const stack: string[] = [];
  const findings: Finding[] = [];
  const visit = (path: string): void => {
    const text = unvisited.get(path);
    if (text === undefined) return;
    unvisited.delete(path);
    stack.push(path);
    for (const { specifier, line, isTypeOnly } of importsOf(readSource(path, text))) {
      if ((isTypeOnly && !countsTypes) || !specifier.startsWith('.')) continue;
      const file = importedFile(path, specifier);
      const target = paths.has(`${file}x`) ? `${file}x` : file;
      if (stack.includes(target)) {
        const cycle = [...stack.slice(stack.indexOf(target)), target];
        findings.push({ path, line, message: `import cycle: ${cycle.join(' → ')}` });
      } else visit(target);
    }
    stack.pop();
  };
  for (const { path } of files) visit(path);
  return findings;
}
