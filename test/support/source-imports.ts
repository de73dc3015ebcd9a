/** Finds the imports of a TypeScript source file. */
import { posix } from 'node:path';
import { lineAt, type SourceText } from './source-text.ts';

export interface Import {
  readonly specifier: string;
  readonly line: number;
  /** The compiler erases it. Under `verbatimModuleSyntax`, `import { type X }` is not erased: it still loads the module. */
  readonly isTypeOnly: boolean;
}

const IMPORT = /\b(?:from|import|import\s*\()\s*(["'])([^"'\n]+)\1/g;
/** The text before `from` in `import type … from` or `export type … from`. */
const TYPE_CLAUSE = /\b(?:import|export)\s+type\b\s*(?:\{[^{}]*\}|\*(?:\s*as\s+[\w$]+)?|[\w$]+)\s*$/;
/** The text after the specifier in the type `import('…').Name`. */
const TYPE_MEMBER = /^\s*\)\s*\.(?!(?:then|catch|finally)\b)/;

/** All imports and re-exports: static, dynamic and type-only. */
export function importsOf({ code, bare }: SourceText): Import[] {
  const imports: Import[] = [];
  for (const { 0: text, 2: specifier, index } of code.matchAll(IMPORT)) {
    // Inside a string literal, the keyword is blanked out in the bare text.
    if (!bare.startsWith(text.slice(0, 4), index)) continue;
    const before = bare.slice(bare.lastIndexOf(';', index) + 1, index);
    const isTypeOnly = text.startsWith('from')
      ? TYPE_CLAUSE.test(before)
      : /\btypeof\s+$/.test(before) || TYPE_MEMBER.test(bare.slice(index + text.length));
    imports.push({ specifier: specifier!, line: lineAt(code, index), isTypeOnly });
  }
  return imports;
}

/** The source file that a relative specifier in the file at `path` refers to. */
export function importedFile(path: string, specifier: string): string {
  return posix.join(posix.dirname(path), specifier);
}
