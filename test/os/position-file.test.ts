/** Position notes on a real file system. */
import { mkdirSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { PositionFile } from '../../src/os/position-file.ts';

function noteIn(directory: string, data: string, name = 'n1', warnings: string[] = []): PositionFile {
  const warn = (message: string): void => void warnings.push(message);
  return new PositionFile(directory, data, name, {
    level: 'warn',
    debug() {},
    info() {},
    warn,
    audit() {},
    error() {},
  });
}

t.test('the next process reads the last note of the same directory and node only', async (t) => {
  const directory = t.testdir();
  for (const step of [1, 2]) noteIn(directory, '/data/a').write(Uint8Array.of(0, step));
  t.strictSame([...noteIn(directory, '/data/b/../a/').read()!], [0, 2]);
  t.equal(noteIn(directory, '/data/b').read(), undefined);
  t.equal(noteIn(directory, '/data/a', 'n2').read(), undefined);
  t.equal(readdirSync(directory).length, 1);
});

t.test('a note that cannot be written gives one warning', async (t) => {
  const warnings: string[] = [];
  const note = noteIn(join(t.testdir(), 'missing'), '/data', 'n1', warnings);
  note.removeOrphans();
  for (const step of [1, 2]) note.write(Uint8Array.of(step));
  t.equal(warnings.length, 1);
});

t.test('only old notes of deleted directories are removed', async (t) => {
  const root = t.testdir({ notes: {} });
  const directory = join(root, 'notes');
  const make = (name: string): PositionFile => {
    mkdirSync(join(root, name));
    const note = noteIn(directory, join(root, name));
    note.write(Uint8Array.of(1));
    return note;
  };
  const notes = [make('kept'), make('deleted'), make('own')];
  for (const file of readdirSync(directory)) utimesSync(join(directory, file), 0, 0);
  notes.push(make('recent'));
  for (const name of ['deleted', 'own', 'recent']) rmSync(join(root, name), { recursive: true });
  notes[2]!.removeOrphans();
  t.strictSame(
    notes.map((note) => note.read() !== undefined),
    [true, false, true, true],
  );
});
