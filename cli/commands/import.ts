/** `kvcli import FILE|-`: opens the input and the rejects file, detects the format, and starts an {@link ImportRun}. */
import { redisCliOptions } from '../hosts.ts';
import type { ExitCode, Session } from '../session.ts';
import { fileError } from '../system-error.ts';
import { AtomicFile, hasContent, isSameFile, openSource, type Source } from '../transfer/files.ts';
import type { Item } from '../transfer/input/item.ts';
import { KeyedObjects } from '../transfer/input/keyed-objects.ts';
import { type Items, type ReadOptions, readItems } from '../transfer/input/read-items.ts';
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

export async function importRecords(
  session: Session,
  path: string,
  options: ImportOptions,
): Promise<ExitCode> {
  const name = path === '-' ? 'standard input' : path;
  if (options.rejects !== undefined && (await isSameFile(path, options.rejects)))
    throw new UsageError(`${options.rejects} is the input file: choose another file for --rejects`);
  await checkRejects(options);
  const source = await openInput(session, path);
  let rejects: AtomicFile | undefined;
  try {
    let doneBytes = 0;
    const counted = counting(source.chunks, (bytes) => {
      doneBytes += bytes;
    });
    const items = await itemsOf(counted, session, { path, name }, options);
    rejects = options.rejects === undefined ? undefined : await AtomicFile.create(options.rejects);
    const input = { ...items, totalBytes: source.totalBytes, doneBytes: () => doneBytes };
    const run = new ImportRun({ session, client: await session.client(), options, input, rejects });
    const exitCode = await run.run(name);
    await rejects?.commit();
    return exitCode;
  } finally {
    await rejects?.discard();
    source.close();
  }
}

/** Protects an existing rejects file, which may hold the only copy of its records. */
export async function checkRejects({ rejects, force }: RejectsOptions): Promise<void> {
  if (rejects === undefined || force || !(await hasContent(rejects))) return;
  throw new UsageError(
    `${rejects} is not empty: choose another file for --rejects, or overwrite it with --force`,
  );
}

function openInput({ input }: Session, path: string): Source | Promise<Source> {
  if (path !== '-') return openSource(path);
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
