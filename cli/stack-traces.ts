/**
 * Makes the stack traces of the bundled programs name source files. Node's `--enable-source-maps` would load every map
 * at startup. V8 formats a stack only when it is read, so this loads nothing until an error is printed.
 */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { escapeControls } from '../src/base/terminal-text.ts';
import { SOURCE_LINES_FILE, type SourceLines, sourceOf } from './source-lines.ts';

/** Node's exit code for an uncaught error. */
const EXIT_UNCAUGHT = 1;
/** The file name, line and column at the end of a frame. */
const POSITION = /^([\w.-]+):(\d+):(\d+)/;

type Tables = ReadonlyMap<string, SourceLines>;

/** @param folder the directory of the bundles. */
export function installSourceTraces(folder: string): void {
  const format = Error.prepareStackTrace ?? ((error, frames) => [error, ...frames].join('\n    at '));
  let tables: Tables | undefined;
  Error.prepareStackTrace = (error, frames) => {
    tables ??= readTables(join(folder, SOURCE_LINES_FILE));
    return withSources(String(format(error, frames)), folder, tables ?? new Map());
  };
  // Node's own report would begin with the position in the bundle.
  process.on('uncaughtException', (error) => {
    try {
      const report = `${inspect(error)}\n\nNode.js ${process.version}\n`;
      process.stderr.write(process.stderr.isTTY ? escapeControls(report) : report);
    } finally {
      process.exit(EXIT_UNCAUGHT);
    }
  });
}

/** Undefined if the file cannot be read now, for example for lack of file descriptors. */
function readTables(path: string): Tables | undefined {
  try {
    // After an upgrade in place, the file describes other bundles than the running ones.
    if (statSync(path).ctimeMs > performance.timeOrigin) return new Map();
    return new Map(Object.entries(JSON.parse(readFileSync(path, 'utf8'))));
  } catch {
    return undefined;
  }
}

function withSources(stack: string, folder: string, tables: Tables): string {
  const replace = (text: string, prefix: string): string => {
    const [head, ...parts] = text.split(prefix);
    const mapped = parts.map((part) => {
      const [position = '', name = '', line, column] = POSITION.exec(part) ?? [];
      const table = tables.get(name);
      const source = table && sourceOf(table, Number(line), Number(column));
      return source === undefined ? prefix + part : source + part.slice(position.length);
    });
    return head + mapped.join('');
  };
  // The frames of an ES module have a URL, and those of a CommonJS module a path.
  const path = join(folder, '/');
  return replace(replace(stack, pathToFileURL(path).href), path);
}
