/** Reduces the source maps of the bundles to the table of `cli/source-lines.ts`, which is published instead of them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { SourceMap, type SourceMapping } from 'node:module';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { encodeSpans, SOURCE_LINES_FILE, type Span } from '../source-lines.ts';
import { ROOT } from './paths.ts';

/** A word or a punctuation mark: wherever a mapping can start. */
const TOKEN = /[\w$#]+|\S/g;

/** @param bundles the paths of the bundles in `folder`. Each has a source map beside it. */
export function writeSourceLines(folder: string, bundles: readonly string[]): void {
  const tables = bundles.map((path) => [basename(path), encodeSpans(spansOf(path))]);
  writeFileSync(join(folder, SOURCE_LINES_FILE), JSON.stringify(Object.fromEntries(tables)));
}

function spansOf(bundle: string): Span[] {
  const payload = JSON.parse(readFileSync(`${bundle}.map`, 'utf8'));
  const sources = (payload.sources as string[]).map((source) =>
    relative(ROOT, resolve(dirname(bundle), source)).replaceAll(sep, '/'),
  );
  const map = new SourceMap({ ...payload, sources });
  const spans: Span[] = [];
  for (const [index, text] of readFileSync(bundle, 'utf8').split('\n').entries()) {
    let last: Span | undefined;
    for (const token of text.matchAll(TOKEN)) {
      const entry = map.findEntry(index, token.index) as SourceMapping;
      if (entry.generatedLine !== index) continue;
      const [source, sourceLine] = [entry.originalSource, entry.originalLine + 1];
      if (last?.source === source && last.sourceLine === sourceLine) continue;
      last = { line: index + 1, column: last === undefined ? 1 : token.index + 1, source, sourceLine };
      spans.push(last);
    }
  }
  return spans;
}
