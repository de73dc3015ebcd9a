/** The commands that run as atomic operations: incr, decr, append, setnx, cas, expire, persist and getdel. */
import type { Version } from '../../src/version/version.ts';
import { versionText } from '../../src/version/version-text.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { ABSENT, DONE, type ExitCode, type Session, writeOptions } from '../session.ts';
import { jsonBytes } from '../text/byte-encoding.ts';
import { parseDurationMs } from '../text/duration.ts';
import { UsageError } from '../usage-error.ts';
import { keyOf, ttlOption, versionOf } from './arguments.ts';
import { reportMissingKey, valueArgument, writeValue } from './data.ts';
import { atomicOperations, VersionMismatch } from './if-version.ts';

const INT64_MAX = 2n ** 63n - 1n;

/** `--if-version`: apply the operation only if the key has this version. */
export interface IfVersion {
  readonly ifVersion?: string;
}

/** `incr KEY [BY]` and, with `sign` −1, `decr KEY [BY]`. Prints the new value. */
export async function increment(
  session: Session,
  keyText: string,
  byText = '1',
  { ifVersion, sign = 1n }: IfVersion & { readonly sign?: 1n | -1n } = {},
): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  const by = /^[+-]?\d{1,19}$/.test(byText) ? sign * BigInt(byText.replace('+', '')) : undefined;
  if (by === undefined || by > INT64_MAX || by < -INT64_MAX - 1n)
    throw new UsageError(`invalid increment "${byText}": expected a 64-bit integer`);
  return reportingMismatch(session, key, async () => {
    const operations = await atomicOperations(session, ifVersion);
    const sum = await operations.increment(key, by, writeOptions(settings, session.signal));
    if (settings.json) await writeJson(output, { ...jsonBytes('key', key), value: String(sum) });
    else await writeLine(output, String(sum));
    return DONE;
  });
}

/** `append KEY VALUE`: prints the new length in bytes. */
export async function append(
  session: Session,
  keyText: string,
  valueText: string,
  { ifVersion }: IfVersion = {},
): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  const value = await valueArgument(valueText, session);
  return reportingMismatch(session, key, async () => {
    const operations = await atomicOperations(session, ifVersion);
    const length = await operations.append(key, value, writeOptions(settings, session.signal));
    if (settings.json) await writeJson(output, { ...jsonBytes('key', key), length });
    else await writeLine(output, String(length));
    return DONE;
  });
}

/** `setnx KEY VALUE [--ttl T]`: stores a value if the key is missing. */
export function setIfAbsent(
  session: Session,
  keyText: string,
  valueText: string,
  ttlMs?: number,
): Promise<ExitCode> {
  return store(session, [keyText, valueText], { version: null, otherwise: 'the key has a value', ttlMs });
}

/** `cas KEY VERSION VALUE [--ttl T]`: stores a value if the key still has this version. */
export function compareAndSet(
  session: Session,
  [keyText, versionArgument, valueText]: readonly [key: string, version: string, value: string],
  ttlMs?: number,
): Promise<ExitCode> {
  const version = versionOf(versionArgument);
  const otherwise = version === null ? 'the key has a value' : 'the key has another version';
  return store(session, [keyText, valueText], { version, otherwise, ttlMs });
}

/** `del KEY --if-version VERSION`: deletes a key if it still has this version. */
export async function compareAndDelete(
  session: Session,
  keyTexts: readonly string[],
  versionArgument: string,
): Promise<ExitCode> {
  const { output, settings } = session;
  const [keyText, ...others] = keyTexts;
  if (others.length > 0) throw new UsageError('--if-version accepts only one key');
  const key = keyOf(keyText!, settings);
  const version = versionOf(versionArgument);
  if (version === null) throw new UsageError('del --if-version needs the version of an existing key');
  const client = await session.client();
  const deleted = await client.compareAndDelete(key, version, writeOptions(settings, session.signal));
  if (settings.json) await writeJson(output, { ...jsonBytes('key', key), deleted });
  else
    await writeLine(output, deleted ? 'deleted' : 'not deleted: the key has another version, or is absent');
  return deleted ? DONE : ABSENT;
}

/** `expire KEY TIME`: sets the TTL. */
export async function expire(
  session: Session,
  keyText: string,
  timeText: string,
  { ifVersion }: IfVersion = {},
): Promise<ExitCode> {
  const { settings, signal } = session;
  const key = keyOf(keyText, settings);
  const ttlMs = parseDurationMs(timeText, 's', 'the TTL');
  const options = { ...writeOptions(settings, signal), ...ttlOption(ttlMs, session, 'the TTL') };
  return reportingMismatch(session, key, async () => {
    const operations = await atomicOperations(session, ifVersion);
    return printOutcome(session, key, await operations.expire(key, options), 'absent');
  });
}

/** `persist KEY`: removes the TTL. */
export async function persist(
  session: Session,
  keyText: string,
  { ifVersion }: IfVersion = {},
): Promise<ExitCode> {
  const { settings, signal } = session;
  const key = keyOf(keyText, settings);
  return reportingMismatch(session, key, async () => {
    const operations = await atomicOperations(session, ifVersion);
    const isDone = await operations.persist(key, writeOptions(settings, signal));
    return printOutcome(session, key, isDone, 'absent, or without expiry');
  });
}

/** `getdel KEY`: deletes the key and prints its value as `get` does. */
export async function getAndDelete(
  session: Session,
  keyText: string,
  { ifVersion }: IfVersion = {},
): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  return reportingMismatch(session, key, async () => {
    const operations = await atomicOperations(session, ifVersion);
    const value = await operations.getAndDeleteBuffer(key, writeOptions(settings, session.signal));
    if (settings.json) {
      const shown = value === null ? { value } : jsonBytes('value', value);
      await writeJson(output, { ...jsonBytes('key', key), ...shown });
    } else if (value === null) await reportMissingKey(session, key);
    else await writeValue(session, value);
    return value === null ? ABSENT : DONE;
  });
}

/** Runs the command, and reports a version mismatch as exit code 1 instead of an error. */
async function reportingMismatch(
  { output, settings }: Session,
  key: Uint8Array,
  run: () => Promise<ExitCode>,
): Promise<ExitCode> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof VersionMismatch)) throw error;
    if (settings.json) await writeJson(output, { ...jsonBytes('key', key), done: false });
    else await writeLine(output, 'not done: the key has another version');
    return ABSENT;
  }
}

async function store(
  session: Session,
  [keyText, valueText]: readonly [key: string, value: string],
  condition: { version: Version | null; otherwise: string; ttlMs: number | undefined },
): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  const value = await valueArgument(valueText, session);
  const options = { ...writeOptions(settings, session.signal), ...ttlOption(condition.ttlMs, session) };
  const client = await session.client();
  const stored = await client.compareAndSet(key, condition.version, value, options);
  if (settings.json) {
    const version = stored === null ? {} : { version: versionText(stored) };
    await writeJson(output, { ...jsonBytes('key', key), done: stored !== null, ...version });
  } else await writeLine(output, stored === null ? `not stored: ${condition.otherwise}` : 'stored');
  return stored === null ? ABSENT : DONE;
}

async function printOutcome(
  { output, settings }: Session,
  key: Uint8Array,
  isDone: boolean,
  otherwise: string,
): Promise<ExitCode> {
  if (settings.json) await writeJson(output, { ...jsonBytes('key', key), done: isDone });
  else await writeLine(output, isDone ? 'done' : otherwise);
  return isDone ? DONE : ABSENT;
}
