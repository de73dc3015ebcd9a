/** `kvcli import FILE|-`: opens the input and the rejects file, detects the format, and starts an {@link ImportRun} for records. */
import { redisCliOptions } from '../hosts.ts';
import type { ExitCode, Session } from '../session.ts';
import { fileError } from '../system-error.ts';
import { AtomicFile, hasContent, isSameFile, openSource, type Source } from '../transfer/files.ts';
import { recognizeDirectory } from '../transfer/input/directory.ts';
import type { Item } from '../transfer/input/item.ts';
import { KeyedObjects } from '../transfer/input/keyed-objects.ts';
import { PeekableStream } from '../transfer/input/peekable-stream.ts';
import {
  type Items,
  type ReadOptions,
  readItems,
  unsupportedFormatError,
} from '../transfer/input/read-items.ts';
import { decompressed } from '../transfer/input/text.ts';
import { MAGIC_BYTES, type RdbInput, rdbVersionIn } from '../transfer/rdb/rdb-file.ts';
import { UsageError } from '../usage-error.ts';
import { ImportRun, type RunOptions } from './import-run.ts';

export interface ImportOptions
  extends RunOptions,
    RejectsOptions,
    Pick<ReadOptions, 'format' | 'encoding' | 'columns' | 'hasQuotes'> {
  /** The value of `--key-column`. */
  readonly keyColumn?: string | undefined;
  /** The name of the library's view whose keys to write. */
  readonly view?: string | undefined;
}

export interface RejectsOptions {
  /** The file that receives the lines or keys that were not stored. */
  readonly rejects: string | undefined;
  /** Whether an existing rejects file may be overwritten. */
  readonly force: boolean;
}

/** An open input, after decompression. */
export interface ImportInput extends RdbInput {
  readonly isRdb: boolean;
  /** Both count the bytes before decompression. */
  readonly totalBytes: number | undefined;
  doneBytes(): number;
}

/** Opens the input for the duration of `use`. */
export async function withInput(
  session: Session,
  path: string,
  options: RejectsOptions,
  use: (input: ImportInput) => Promise<ExitCode>,
): Promise<ExitCode> {
  const name = path === '-' ? 'standard input' : path;
  if (options.rejects !== undefined && (await isSameFile(path, options.rejects)))
    throw new UsageError(`${options.rejects} is the input file: choose another file for --rejects`);
  await checkRejects(options);
  const { chunks, totalBytes, close } = await openInput(session, path);
  try {
    let doneBytes = 0;
    const counted = counting(chunks, (bytes) => {
      doneBytes += bytes;
    });
    const stream = await peeked(counted).catch((error: unknown) => {
      throw error instanceof UsageError ? error : fileError('read', name, error);
    });
    return await use({
      name,
      path: totalBytes === undefined ? undefined : path,
      isRdb: rdbVersionIn(stream.bytes) !== undefined,
      chunks: stream.all(),
      totalBytes,
      doneBytes: () => doneBytes,
    });
  } finally {
    close();
  }
}

export async function importRecords(
  session: Session,
  path: string,
  { name, chunks, totalBytes, doneBytes }: ImportInput,
  options: ImportOptions,
): Promise<ExitCode> {
  const items = await itemsOf(chunks, session, { path, name }, options);
  const rejects = options.rejects === undefined ? undefined : await AtomicFile.create(options.rejects);
  try {
    const input = { ...items, totalBytes, doneBytes };
    const run = new ImportRun({ session, client: await session.client(), options, input, rejects });
    const exitCode = await run.run(name);
    await rejects?.commit();
    return exitCode;
  } finally {
    await rejects?.discard();
  }
}

/** Protects an existing rejects file, which may hold the only copy of its records. */
export async function checkRejects({ rejects, force }: RejectsOptions): Promise<void> {
  if (rejects === undefined || force || !(await hasContent(rejects))) return;
  throw new UsageError(
    `${rejects} is not empty: choose another file for --rejects, or overwrite it with --force`,
  );
}

async function peeked(chunks: AsyncIterable<Uint8Array>): Promise<PeekableStream> {
  const stream = new PeekableStream(await decompressed(chunks));
  await stream.atLeast(MAGIC_BYTES);
  return stream;
}

async function openInput({ input, hosts }: Session, path: string): Promise<Source> {
  if (path !== '-') {
    const directory = await recognizeDirectory(path);
    if (directory === undefined) return openSource(path);
    throw unsupportedFormatError(directory, { path, redisServer: redisCliOptions(hosts[0]!) });
  }
  if (input === undefined) throw new UsageError('cannot import standard input at the prompt; specify a file');
  return { chunks: input, totalBytes: undefined, close: () => {} };
}

async function itemsOf(
  chunks: AsyncIterable<Uint8Array>,
  { output, hosts }: Session,
  { path, name }: { path: string; name: string },
  { format, encoding, columns, hasQuotes, keyColumn, view }: ImportOptions,
): Promise<Items> {
  const note = (line: string) => output.note(`kvcli: ${name}: ${line}`);
  const redisServer = redisCliOptions(hosts[0]!);
  try {
    const options = {
      format,
      encoding,
      columns,
      hasQuotes,
      objects: keyColumn === undefined ? undefined : new KeyedObjects(keyColumn, view, note),
      path: path === '-' ? undefined : path,
      redisServer,
      note,
    };
    const items = await readItems(chunks, options);
    if (items !== undefined) return items;
  } catch (error) {
    throw error instanceof UsageError ? error : fileError('read', name, error);
  }
  note('no records found');
  return { unit: 'line', items: nothing() };
}

async function* nothing(): AsyncGenerator<Item> {}

async function* counting(
  chunks: AsyncIterable<Uint8Array>,
  count: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    count(chunk.length);
    yield chunk;
  }
}
