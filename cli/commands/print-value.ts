/** Prints values of any size: as the records of an export, or as one line of text. */
import { printableJson } from '../../src/collections/json.ts';
import { asBase64, asText } from '../../src/collections/json-strings.ts';
import { streamJsonPieces } from '../../src/collections/stream/to-json.ts';
import type { ScanEntry } from '../client.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { nextTurn, readOptions, type Session } from '../session.ts';
import { showBytes, showJson } from '../text/byte-encoding.ts';
import { showCollection } from '../text/typed-value.ts';
import { readWhole, type WholeEntry } from '../transfer/cluster-values.ts';
import {
  type AnyValue,
  closeValue,
  SpooledCollection,
  stringsOf,
} from '../transfer/large/spooled-collection.ts';
import { recordJson, splitRecord } from '../transfer/record-line.ts';
import { entryJson } from './arguments.ts';

/** Whether {@link printLarge} prints this entry of a list of keys. A terminal gets only a summary. */
export function needsDownload(
  { settings, output }: Session,
  entry: Pick<ScanEntry, 'isTooLarge'> | null,
): boolean {
  return entry?.isTooLarge === true && (settings.json || !output.isTerminal);
}

/** Reads the key again, and prints it with its value. Resolves with false, and prints nothing, if it is gone. */
export async function printLarge(session: Session, key: Uint8Array): Promise<boolean> {
  const { output, settings, signal } = session;
  const entry = await readWhole(await session.client(), key, readOptions(settings, signal));
  if (entry === null) return false;
  try {
    if (settings.json) await printRecords(session, key, entry);
    else {
      await output.write(`${showBytes(key, settings.keys)}\t`);
      await printLine(session, entry.value);
    }
    return true;
  } finally {
    closeValue(entry.value);
  }
}

/** @param more fields to add to each record. */
export async function printRecords(
  session: Session,
  key: Uint8Array,
  entry: WholeEntry | null,
  more: object = {},
): Promise<void> {
  if (entry === null) return writeJson(session.output, { ...entryJson(key, null), ...more });
  for (const record of splitRecord({ key, ...entry })) {
    await writeJson(session.output, { ...recordJson(record), ...more });
    if (record.part !== undefined) await nextTurn(session);
  }
}

export function printLine(session: Session, value: AnyValue): Promise<void> {
  const { output, settings } = session;
  if (value instanceof SpooledCollection) return printSlices(session, value);
  return writeLine(
    output,
    value instanceof Uint8Array ? showBytes(value, settings.values) : showCollection(value),
  );
}

/** The same JSON as `showCollection`. */
async function printSlices(session: Session, collection: SpooledCollection): Promise<void> {
  const isBase64 = await hasBinary(session, collection);
  if (isBase64) await session.output.write(`{"type":"${collection.type}","valueBase64":`);
  for (const piece of jsonPieces(collection, isBase64)) {
    await session.output.write(piece);
    await nextTurn(session);
  }
  await writeLine(session.output, isBase64 ? '}' : '');
}

function jsonPieces(collection: SpooledCollection, isBase64: boolean): Iterable<string> {
  switch (collection.type) {
    case 'hash':
    case 'set':
    case 'zset':
    case 'list':
      return joinedSlices(collection, isBase64);
    case 'stream':
      return streamJsonPieces(
        (section) => stringsOf(collection, section),
        isBase64 ? asBase64 : asText,
        showJson,
      );
  }
}

/** Joins the arrays or objects of the slices into one. */
function* joinedSlices(collection: SpooledCollection, isBase64: boolean): Generator<string> {
  let closing = '';
  for (const slice of collection.slices()) {
    const json = printableJson(slice, isBase64);
    const text = showJson('value' in json ? json.value : json.valueBase64);
    yield (closing === '' ? text[0] : ',') + text.slice(1, -1);
    closing = text.slice(-1);
  }
  yield closing;
}

async function hasBinary(session: Session, collection: SpooledCollection): Promise<boolean> {
  for (const slice of collection.slices()) {
    if ('valueBase64' in printableJson(slice)) return true;
    await nextTurn(session);
  }
  return false;
}
