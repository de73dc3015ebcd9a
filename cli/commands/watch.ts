/** `kvcli watch KEY` and `kvcli watch --prefix PREFIX`: prints the current state, and then one line per change. */

import { valueJson } from '../../src/collections/json.ts';
import { versionText } from '../../src/version/version-text.ts';
import type { WatchEvent } from '../client.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';
import { decodeArgument, jsonBytes, showBytes } from '../text/byte-encoding.ts';
import { showCollection, TOO_LARGE_TEXT } from '../text/typed-value.ts';
import { UsageError } from '../usage-error.ts';
import { keyOf } from './arguments.ts';

export interface WatchCommandOptions {
  readonly prefix?: string;
  readonly values: boolean;
  /** Exit after this many events. */
  readonly limit?: number;
}

export async function watch(
  session: Session,
  key: string | undefined,
  { prefix, values, limit = Number.POSITIVE_INFINITY }: WatchCommandOptions,
): Promise<ExitCode> {
  const { output, settings, signal } = session;
  if ((key === undefined) === (prefix === undefined))
    throw new UsageError('watch takes either a key or --prefix', { advice: 'for all keys, use --prefix ""' });
  // The table would be held back until the end, to find its columns.
  if (settings.csv) throw new UsageError('--output csv cannot be used with watch', { advice: 'use --json' });
  const target =
    key === undefined ? { prefix: decodeArgument(prefix!, settings.keys, 'prefix') } : keyOf(key, settings);
  const onSynced = (): void => {
    if (output.isTerminal && !settings.json)
      output.note(output.errorColour.dim('(waiting for changes; Ctrl-C stops)'));
  };
  let shown = 0;
  try {
    for await (const event of (await session.client()).watch(target, { values, signal, onSynced })) {
      if (settings.json) await writeJson(output, eventJson(event));
      else await writeLine(output, eventLine(session, event));
      if (++shown >= limit) break;
    }
  } catch (error) {
    // Ctrl-C is the normal way to end a watch.
    if (!signal.aborted) throw error;
  }
  return DONE;
}

/** A present key has the fields of an export. An absent one has the value null. */
function eventJson({ key, type, value, collection, isTooLarge, version, expiresAtMs }: WatchEvent): object {
  const contents = collection ?? value;
  return {
    ...jsonBytes('key', key),
    ...(contents === null ? { value: null } : contents === undefined ? { type } : valueJson(contents)),
    ...(isTooLarge && { isTooLarge }),
    ...(expiresAtMs === null ? {} : { expiresAt: expiresAtMs }),
    version: version === null ? null : versionText(version),
  };
}

/** The key's type or `absent`, the key and the value, separated by tabs. */
function eventLine(
  { output, settings }: Session,
  { key, type, value, collection, isTooLarge }: WatchEvent,
): string {
  const fields = [output.colour.dim(type ?? 'absent'), showBytes(key, settings.keys)];
  if (value) fields.push(showBytes(value, settings.values));
  else if (collection !== undefined) fields.push(showCollection(collection));
  else if (isTooLarge) fields.push(TOO_LARGE_TEXT);
  return fields.join('\t');
}
