/** What an import keeps of a file while it reads it. */
import t from 'tap';
import { ImportRun } from '../../cli/commands/import-run.ts';
import type { Session } from '../../cli/session.ts';
import type { AtomicFile } from '../../cli/transfer/files.ts';
import { MalformedLine } from '../../cli/transfer/malformed-line.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { MemoryOutput } from './memory-output.ts';

const LINES = 200;
const LINE_BYTES = 1024 * 1024;

t.test('it reads no faster than the lines that are rejected can be written', async (t) => {
  let read = 0;
  async function* items() {
    for (; read < LINES; read++)
      yield { number: read + 1, record: new MalformedLine('no JSON'), raw: () => new Uint8Array(LINE_BYTES) };
  }
  let goOn = (): void => {};
  const disk = new Promise<void>((resolve) => {
    goOn = resolve;
  });
  let written = 0;
  const rejects = {
    write: async () => {
      await disk;
      written++;
    },
  } as unknown as AtomicFile;
  const session = {
    output: new MemoryOutput(),
    clock: new VirtualClock(),
    settings: { json: false },
    signal: new AbortController().signal,
  } as unknown as Session;
  const run = new ImportRun({
    session,
    client: {} as never,
    options: { concurrency: 1, attempts: 1, strict: false, quiet: true },
    input: { items: items(), unit: 'line', totalBytes: undefined, doneBytes: () => 0 } as never,
    rejects,
  });
  const running = run.run('a file');
  for (let i = 0; i < 100; i++) await new Promise((resolve) => setImmediate(resolve));
  t.ok(read < 50, `${read} MiB wait`);
  goOn();
  await running;
  t.equal(written, LINES);
});
