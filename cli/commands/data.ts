/** Single-key commands: get, set, type and ttl. */

import { formatDuration } from '../../src/base/duration.ts';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { versionText } from '../../src/version/version-text.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { ABSENT, DONE, type ExitCode, readOptions, type Session, writeOptions } from '../session.ts';
import { decodeArgument, isSafeOnTerminal, jsonBytes, shortKey, showBytes } from '../text/byte-encoding.ts';
import { readWhole } from '../transfer/cluster-values.ts';
import { closeValue } from '../transfer/large/spooled-collection.ts';
import { hasFieldTtls } from '../transfer/large/timed-hash.ts';
import { UsageError } from '../usage-error.ts';
import { checkSize, keyOf, tooLarge, ttlOption } from './arguments.ts';
import { printLine, printRecords } from './print-value.ts';

/**
 * `get KEY`: writes exactly the value's bytes. On a terminal it adds a newline and escapes unsafe characters. With
 * `--version`, a line with the version comes first. A collection is one line of JSON.
 */
export async function get(session: Session, keyText: string, withVersion = false): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  const client = await session.client();
  const entry = await readWhole(client, key, readOptions(settings, session.signal));
  try {
    const version = entry && versionText(entry.version);
    if (settings.json) await printRecords(session, key, entry, withVersion ? { version } : {});
    else if (entry === null) await reportMissingKey(session, key);
    else {
      if (withVersion) await writeLine(output, version!);
      if (entry.value instanceof Uint8Array) await writeValue(session, entry.value);
      else await printLine(session, entry.value);
      if (output.isTerminal && hasFieldTtls(entry.value))
        output.note(output.errorColour.dim('(has fields with a TTL; --json shows when they expire)'));
    }
  } finally {
    closeValue(entry?.value);
  }
  return entry === null ? ABSENT : DONE;
}

/** `set KEY VALUE [--ttl T]`. */
export async function set(
  session: Session,
  keyText: string,
  valueText: string,
  ttlMs?: number,
): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  const value = await valueArgument(valueText, session);
  const options = { ...writeOptions(settings, session.signal), ...ttlOption(ttlMs, session) };
  const client = await session.client();
  await client.set(key, value, options);
  if (settings.json) await writeJson(output, { ...jsonBytes('key', key), done: true });
  else if (output.isTerminal) await writeLine(output, output.colour.green('OK'));
  return DONE;
}

/** `type KEY`: prints the type of the value, as Redis names it. */
export async function showType(session: Session, keyText: string): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  const client = await session.client();
  const type = await client.type(key, readOptions(settings, session.signal));
  if (settings.json) await writeJson(output, { ...jsonBytes('key', key), exists: type !== null, type });
  else if (type === null) await reportMissingKey(session, key);
  else await writeLine(output, type);
  return type === null ? ABSENT : DONE;
}

/** `ttl KEY`: prints the remaining TTL. */
export async function ttl(session: Session, keyText: string): Promise<ExitCode> {
  const { output, settings, clock } = session;
  const key = keyOf(keyText, settings);
  const client = await session.client();
  // Infinity if the key does not expire, null if it is missing.
  const ttlMs = await client.ttl(key, readOptions(settings, session.signal));
  const doesExpire = ttlMs !== null && Number.isFinite(ttlMs);
  if (settings.json) {
    await writeJson(output, {
      ...jsonBytes('key', key),
      exists: ttlMs !== null,
      ttlMs: doesExpire ? ttlMs : null,
    });
  } else if (ttlMs === null) await reportMissingKey(session, key);
  else if (!doesExpire) await writeLine(output, 'does not expire');
  else {
    const expiresAt = new Date(clock.wallMs() + ttlMs).toISOString();
    await writeLine(output, `expires in ${formatDuration(ttlMs)}, at ${expiresAt}`);
  }
  return ttlMs === null ? ABSENT : DONE;
}

/** Decodes a value argument; `-` reads standard input. @throws UsageError; KvError `TOO_LARGE` */
export async function valueArgument(text: string, session: Session): Promise<Uint8Array> {
  return checkSize(
    text === '-' ? await readValue(session) : decodeArgument(text, session.settings.values, 'value'),
  );
}

/** Reads a value from standard input. Hex and base64 input is decoded, and may end in a newline. */
async function readValue({ input, settings }: Session): Promise<Uint8Array> {
  if (input === undefined)
    throw new UsageError('cannot read a value from standard input at the prompt; pass it as an argument');
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  const bytesMax = settings.values === 'text' ? VALUE_BYTES_MAX : 2 * VALUE_BYTES_MAX + 2;
  for await (const chunk of input) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) throw tooLarge(`more than ${formatCount(bytesMax)}`);
  }
  const read = Buffer.concat(chunks);
  return settings.values === 'text'
    ? read
    : decodeArgument(read.toString('latin1').trim(), settings.values, 'value');
}

/** Prints a value as described for {@link get}. */
export async function writeValue(session: Session, value: Uint8Array): Promise<void> {
  const { output, settings, isPiped } = session;
  if (settings.values !== 'text') return writeLine(output, showBytes(value, settings.values));
  if (!output.isTerminal) {
    await output.write(value);
    return isPiped ? output.write('\n') : undefined;
  }
  if (!isSafeOnTerminal(value)) {
    output.note(
      output.errorColour.dim(
        '(binary value, shown escaped; redirect the output for the raw bytes, or use --hex)',
      ),
    );
    return writeLine(output, showBytes(value, 'text'));
  }
  await output.write(value);
  if (value.at(-1) !== 0x0a) await output.write('\n');
}

/** Prints the result for a missing key. */
export async function reportMissingKey({ output, isPiped }: Session, key: Uint8Array): Promise<void> {
  if (output.isTerminal) output.note(output.errorColour.dim(`(${shortKey(key)} is absent)`));
  else if (isPiped) await output.write('\n');
}
