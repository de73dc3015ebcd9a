/** Skips a build step whose inputs have not changed since it last succeeded. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * @param stamp the file that records the inputs of the last success.
 * @param inputs files and folders. Markdown files in them do not count.
 */
export function runIfChanged(stamp: string, inputs: readonly string[], step: () => void): void {
  // Taken before the step, so that an edit during the step causes another run.
  const digest = createHash('sha256').update(inputs.flatMap(describe).join('\n')).digest('hex');
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === digest) return;
  // A failed step may leave output that matches neither the old inputs nor the new ones.
  rmSync(stamp, { force: true });
  step();
  writeFileSync(stamp, digest);
}

/** A line per file. The change time also reveals a copy that preserves the modification time. */
function describe(path: string): string[] {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined || path.endsWith('.md')) return [];
  if (stats.isDirectory()) return readdirSync(path).flatMap((name) => describe(join(path, name)));
  return [`${path} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`];
}
