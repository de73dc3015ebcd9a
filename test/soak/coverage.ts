/** Merges the V8 coverage of a soak's batches, and lists the functions that none of them has executed. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Directories of `src/`. */
export const COVERED = ['replication', 'storage', 'transactions', 'membership'] as const;

export interface ScriptCoverage {
  readonly url: string;
  readonly functions: readonly {
    readonly functionName: string;
    /** The first range is the whole function. */
    readonly ranges: readonly { readonly startOffset: number; readonly count: number }[];
  }[];
}

interface CoveredFunction {
  readonly file: string;
  readonly name: string;
  hasRun: boolean;
}

const SOURCE_FILE = new RegExp(`/dist/src/((?:${COVERED.join('|')})/.*)\\.js$`);

export class Coverage {
  /** By file and offset. V8 leaves out the functions inside one that never ran. */
  readonly #functions = new Map<string, CoveredFunction>();

  /** Runs a batch with the environment that makes its processes record their coverage. */
  async record<T>(run: (env: Readonly<Record<string, string>>) => Promise<T>): Promise<T> {
    const directory = mkdtempSync(join(tmpdir(), 'quoral-coverage-'));
    try {
      const result = await run({ NODE_V8_COVERAGE: directory });
      for (const name of readdirSync(directory)) this.add(scriptsIn(join(directory, name)));
      return result;
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  }

  add(scripts: readonly ScriptCoverage[]): void {
    for (const { url, functions } of scripts) {
      const file = SOURCE_FILE.exec(url)?.[1];
      if (file === undefined) continue;
      for (const { functionName, ranges } of functions) {
        const { startOffset, count } = ranges[0]!;
        // That is the module itself.
        if (startOffset === 0 && functionName === '') continue;
        const id = `${file} ${startOffset} ${functionName}`;
        const hasRun = count > 0 || this.#functions.get(id)?.hasRun === true;
        this.#functions.set(id, { file: `${file}.ts`, name: functionName || '(callback)', hasRun });
      }
    }
  }

  report(): string {
    const all = [...this.#functions.values()];
    const missed = all.filter(({ hasRun }) => !hasRun);
    const files = [...new Set(missed.map(({ file }) => file))].sort();
    const namesIn = (file: string): string[] =>
      missed.filter((each) => each.file === file).map(({ name }) => name);
    const shares = COVERED.map((directory) => {
      const [part, whole] = [missed, all].map(
        (some) => some.filter(({ file }) => file.startsWith(`${directory}/`)).length,
      );
      return `  ${directory}: ${part} of ${whole} (${((100 * part!) / Math.max(1, whole!)).toFixed(1)} %)`;
    });
    return [
      'functions that no run executed:',
      ...files.map((file) => `  ${file}: ${namesIn(file).join(', ')}`),
      ...shares,
    ].join('\n');
  }
}

/** A process that was killed may have left half a file. */
function scriptsIn(path: string): readonly ScriptCoverage[] {
  try {
    return (JSON.parse(readFileSync(path, 'utf8')) as { result: ScriptCoverage[] }).result;
  } catch {
    return [];
  }
}
