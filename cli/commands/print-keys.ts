/** Prints the entries of `kvcli scan` and `kvcli list`. */
import { plural } from '../../src/base/quantity.ts';
import type { ScanEntry } from '../client.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { DONE, type ExitCode, FAILED, type Session } from '../session.ts';
import { showBytes } from '../text/byte-encoding.ts';
import { shellWord } from '../text/shell-word.ts';
import { showValue } from '../text/typed-value.ts';
import { entryJson } from './arguments.ts';
import { needsDownload, printLarge } from './print-value.ts';

export const PAGE_SIZE_MAX = 1000;

interface KeyQuery {
  readonly command: 'scan' | 'list';
  /** As the user typed it. */
  readonly prefix: string | undefined;
  readonly limit?: number;
}

export async function printKeys(
  session: Session,
  entries: AsyncIterable<ScanEntry>,
  { command, prefix, limit }: KeyQuery,
): Promise<ExitCode> {
  const { output, settings, signal } = session;
  let shown = 0;
  for await (const entry of entries) {
    if (signal.aborted) return FAILED;
    if (needsDownload(session, entry)) {
      if (!(await printLarge(session, entry.key))) continue;
    } else if (settings.json) await writeJson(output, entryJson(entry.key, entry));
    else await writeLine(output, entryLine(session, entry));
    shown += 1;
    if (shown === limit) break;
  }
  if (shown === 0 && prefix !== undefined && /[*?[]/.test(prefix)) {
    output.note(
      `kvcli: ${command} takes a prefix; for a pattern, use: kvcli redis KEYS ${shellWord(prefix)}`,
    );
  }
  // Every scan of Redis starts at cursor 0, so a few keys that start with 0 could pass for all.
  const mayBeCursor = prefix === '0' || (shown === 0 && /^\d+$/.test(prefix ?? ''));
  if (command === 'scan' && settings.keys === 'text' && mayBeCursor)
    output.note(`kvcli: scan takes ${prefix} as a prefix; for a cursor, use: kvcli redis SCAN ${prefix}`);
  if (output.isTerminal && !settings.json) output.note(output.errorColour.dim(`(${plural(shown, 'key')})`));
  return DONE;
}

/** The key, or the key and value separated by a tab. On a terminal the value is truncated to fit the line. */
function entryLine({ output, settings }: Session, entry: ScanEntry): string {
  const { key, value, collection, isTooLarge } = entry;
  const name = showBytes(key, settings.keys);
  if (value === undefined && collection === undefined && !isTooLarge) return name;
  if (!output.isTerminal) return `${name}\t${showValue(entry, settings.values)}`;
  const room = Math.max(20, output.columns - name.length - 3);
  const text =
    value === undefined
      ? showValue(entry, settings.values)
      : showBytes(truncate(value, room * 4), settings.values);
  return `${name}  ${text.length > room ? `${text.slice(0, room - 1)}${output.colour.dim('…')}` : text}`;
}

/** Truncates to at most `bytesMax` bytes without splitting a UTF-8 character. */
function truncate(value: Uint8Array, bytesMax: number): Uint8Array {
  let end = Math.min(value.length, bytesMax);
  while (end < value.length && end > 0 && (value[end]! & 0xc0) === 0x80) end -= 1;
  return value.subarray(0, end);
}
