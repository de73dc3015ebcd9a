/**
 * The table that maps positions in the bundles to lines of the source files. The build writes it, and
 * `stack-traces.ts` reads it. It omits the source columns, which makes it a small fraction of a source map.
 */

/** The table's file, beside the bundles. It holds the {@link SourceLines} of each bundle, by file name. */
export const SOURCE_LINES_FILE = 'source-lines.json';

export interface SourceLines {
  /** Paths from the project's root. */
  readonly sources: readonly string[];
  /** Four numbers for each {@link Span}, in order. All but the column are differences from the previous span. */
  readonly spans: readonly number[];
}

/** The start of a stretch of the bundle that comes from one source line. Lines and columns count from 1. */
export interface Span {
  readonly line: number;
  readonly column: number;
  readonly source: string;
  readonly sourceLine: number;
}

export function encodeSpans(spans: readonly Span[]): SourceLines {
  const sources = [...new Set(spans.map(({ source }) => source))];
  const indexes = new Map(sources.map((source, index) => [source, index]));
  const numbers = spans.flatMap((span, i) => {
    const previous = spans[i - 1] ?? { line: 0, source: span.source, sourceLine: 0 };
    const sourceStep = indexes.get(span.source)! - indexes.get(previous.source)!;
    return [span.line - previous.line, span.column, sourceStep, span.sourceLine - previous.sourceLine];
  });
  return { sources, spans: numbers };
}

/** The `path:line` of a position in the bundle; undefined for a line that the bundler generated. */
export function sourceOf({ sources, spans }: SourceLines, line: number, column: number): string | undefined {
  let [spanLine, source, sourceLine] = [0, 0, 0];
  for (let at = 0; at < spans.length; at += 4) {
    const nextLine = spanLine + spans[at]!;
    if (nextLine > line || (nextLine === line && spans[at + 1]! > column)) break;
    spanLine = nextLine;
    source += spans[at + 2]!;
    sourceLine += spans[at + 3]!;
  }
  return spanLine === line ? `${sources[source]}:${sourceLine}` : undefined;
}
