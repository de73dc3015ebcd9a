/**
 * Multi-key commands. mget, mset and exists are one transaction, unless a quorum other than its majority is asked for. Otherwise, and for
 * del, all keys are requested concurrently. Failures are then reported per key, and do not affect the other keys.
 */

import { hasReason } from '../../src/base/errors.ts';
import type { SetOptions } from '../../src/client/index.ts';
import type { Pair } from '../../src/client/requests/many-keys.ts';
import type { AnyEntry, CliClient, RequestOptions } from '../client.ts';
import { type Effect, viewError, writeError } from '../output/error-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { renderTable } from '../output/table.ts';
import {
  ABSENT,
  DONE,
  type ExitCode,
  FAILED,
  readOptions,
  type Session,
  type Settings,
  writeOptions,
} from '../session.ts';
import { decodeArgument, jsonBytes, shortKey, showBytes } from '../text/byte-encoding.ts';
import { showValue } from '../text/typed-value.ts';
import { hasCode, readEntry } from '../transfer/cluster-values.ts';
import { UsageError } from '../usage-error.ts';
import { checkSize, entryJson, keyOf, ttlOption } from './arguments.ts';
import { readLargeSnapshot } from './large-snapshot.ts';
import { needsDownload, printLarge } from './print-value.ts';

/** `mset KEY VALUE [KEY VALUE…] [--ttl T]`. */
export async function setMany(session: Session, args: readonly string[], ttlMs?: number): Promise<ExitCode> {
  const { output, settings } = session;
  const pairs = pairsOf(args, settings);
  const options: SetOptions = { ...writeOptions(settings, session.signal), ...ttlOption(ttlMs, session) };
  const client = await session.client();
  const keys = pairs.map(({ key }) => key);
  const isStored = isTransaction(client, keys, options) && (await trySetTogether(client, pairs, options));
  const outcomes = isStored
    ? outcomesOf(
        keys,
        keys.map(() => true),
      )
    : await forEachKey(keys, (key, i) => client.set(key, pairs[i]!.value, options).then(() => true));
  for (const { key, result } of outcomes) {
    if (settings.json && result !== undefined)
      await writeJson(output, { ...jsonBytes('key', key), done: true });
  }
  const stored = outcomes.filter(({ result }) => result !== undefined).length;
  if (!settings.json && output.isTerminal) await writeLine(output, `stored ${stored} of ${pairs.length}`);
  return reportFailures(session, outcomes, 'writes');
}

/** @returns false if only plain writes can store the values: they exceed a transaction's limits, or a key is corrupt. */
async function trySetTogether(
  client: CliClient,
  pairs: readonly Pair[],
  options: SetOptions,
): Promise<boolean> {
  try {
    await client.setTogether(pairs, options);
    return true;
  } catch (error) {
    if (hasCode(error, 'TOO_LARGE') || hasReason(error, 'corruptRecord')) return false;
    throw error;
  }
}

function isTransaction(client: CliClient, keys: readonly Uint8Array[], { r, w }: RequestOptions): boolean {
  return keys.length > 1 && !r && !w && client.usesMajorities();
}

/** `del KEY…`: exits 1 if any key was missing. */
export function remove(session: Session, keyTexts: readonly string[]): Promise<ExitCode> {
  const options = writeOptions(session.settings, session.signal);
  const request = (client: CliClient, keys: readonly Uint8Array[]) =>
    forEachKey(keys, (key) => client.delete(key, options));
  return checkEachKey(session, keyTexts, {
    request,
    effect: 'writes',
    field: 'deleted',
    yes: 'deleted',
    no: 'absent',
  });
}

/** `exists KEY…`: exits 1 if any key is missing. */
export function exists(session: Session, keyTexts: readonly string[]): Promise<ExitCode> {
  const options = readOptions(session.settings, session.signal);
  const request = async (client: CliClient, keys: readonly Uint8Array[]) =>
    isTransaction(client, keys, options)
      ? outcomesOf(keys, await client.existTogether(keys, options))
      : forEachKey(keys, (key) => client.exists(key, options));
  return checkEachKey(session, keyTexts, {
    request,
    effect: 'reads',
    field: 'exists',
    yes: 'exists',
    no: 'absent',
  });
}

/** `mget KEY…`: prints a table on a terminal, otherwise escaped `key<TAB>value` lines. A missing key has no value. */
export async function getMany(session: Session, keyTexts: readonly string[]): Promise<ExitCode> {
  const { output, settings } = session;
  const keys = keyTexts.map((text) => keyOf(text, settings));
  const client = await session.client();
  const options = readOptions(settings, session.signal);
  const outcomes = isTransaction(client, keys, options)
    ? outcomesOf(keys, await readTogether(client, keys, options))
    : await forEachKey(keys, (key) => readEntry(client, key, options));
  const succeeded = outcomes.filter(({ result }) => result !== undefined);
  const entries = succeeded.map(({ key, result }) => ({ key, entry: result ?? null }));
  if (!settings.json && output.isTerminal && entries.length > 0) {
    const rows = entries.map(({ key, entry }) => [showBytes(key, settings.keys), valueCell(entry, session)]);
    await output.write(renderTable([{ title: 'KEY' }, { title: 'VALUE' }], rows, output));
  } else {
    for (const { key, entry } of entries) await printEntry(session, key, entry);
  }
  return reportFailures(session, outcomes, 'reads');
}

async function readTogether(client: CliClient, keys: readonly Uint8Array[], options: RequestOptions) {
  try {
    return (await client.getTogether(keys, [], options))!;
  } catch (error) {
    if (!hasCode(error, 'TOO_LARGE')) throw error;
    return readLargeSnapshot(client, keys, options);
  }
}

interface Outcome<T> {
  readonly key: Uint8Array;
  /** Undefined if the request failed. */
  readonly result?: T;
  readonly error?: unknown;
}

function outcomesOf<T>(keys: readonly Uint8Array[], results: readonly T[]): Outcome<T>[] {
  return keys.map((key, i) => ({ key, result: results[i]! }));
}

/** Sends the requests for all keys at once. The client library limits the number in flight. */
async function forEachKey<T>(
  keys: readonly Uint8Array[],
  request: (key: Uint8Array, index: number) => Promise<T>,
): Promise<Outcome<T>[]> {
  const settled = await Promise.allSettled(keys.map(request));
  return settled.map((outcome, i) => {
    const key = keys[i]!;
    return outcome.status === 'fulfilled' ? { key, result: outcome.value } : { key, error: outcome.reason };
  });
}

async function checkEachKey(
  session: Session,
  keyTexts: readonly string[],
  spec: {
    request: (client: CliClient, keys: readonly Uint8Array[]) => Promise<Outcome<boolean>[]>;
    effect: Effect;
    /** The name of the result field in JSON output. */
    field: string;
    yes: string;
    no: string;
  },
): Promise<ExitCode> {
  const { output, settings } = session;
  const keys = keyTexts.map((text) => keyOf(text, settings));
  const client = await session.client();
  const outcomes = await spec.request(client, keys);
  for (const { key, result } of outcomes) {
    if (result === undefined) continue;
    const answer = result ? spec.yes : spec.no;
    if (settings.json) await writeJson(output, { ...jsonBytes('key', key), [spec.field]: result });
    else await writeLine(output, keys.length === 1 ? answer : `${answer}  ${showBytes(key, settings.keys)}`);
  }
  return reportFailures(session, outcomes, spec.effect);
}

/** Reports each failed key and returns the combined exit code. */
function reportFailures(
  { output, settings }: Session,
  outcomes: readonly Outcome<unknown>[],
  effect: Effect,
): ExitCode {
  const failed = outcomes.filter(({ error }) => error !== undefined);
  for (const { key, error } of failed) {
    const view = viewError(error, effect);
    const message = outcomes.length === 1 ? view.message : `${shortKey(key)}: ${view.message}`;
    writeError(output, { ...view, message }, { program: 'kvcli', effect, json: settings.json });
  }
  if (failed.length > 0) return FAILED;
  return outcomes.every(({ result }) => result !== null && result !== false) ? DONE : ABSENT;
}

/** Parses alternating keys and values. The writes are unordered, so only the last value of a repeated key is kept. */
function pairsOf(args: readonly string[], settings: Settings): Pair[] {
  if (args.length % 2 !== 0) {
    throw new UsageError(`mset expects KEY VALUE pairs; "${args.at(-1)}" has no value`);
  }
  const pairs = new Map<string, Pair>();
  for (let i = 0; i < args.length; i += 2) {
    const value = checkSize(decodeArgument(args[i + 1]!, settings.values, 'value'));
    pairs.set(args[i]!, { key: keyOf(args[i]!, settings), value });
  }
  return [...pairs.values()];
}

async function printEntry(session: Session, key: Uint8Array, entry: AnyEntry | null): Promise<void> {
  const { output, settings } = session;
  if (!needsDownload(session, entry))
    return settings.json
      ? writeJson(output, entryJson(key, entry))
      : writeLine(output, tabbed(key, entry, settings));
  if (!(await printLarge(session, key))) await printEntry(session, key, null);
}

function tabbed(key: Uint8Array, entry: AnyEntry | null, settings: Settings): string {
  const name = showBytes(key, settings.keys);
  return entry === null ? name : `${name}\t${showValue(entry, settings.values)}`;
}

function valueCell(entry: AnyEntry | null, { output, settings }: Session): string {
  return entry === null ? output.colour.dim('(absent)') : showValue(entry, settings.values);
}
