/** When a build step runs again. */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runIfChanged } from '../../cli/build/stamp.ts';

t.test('a step runs after any change to its sources, and after a failure', async (t) => {
  const folder = t.testdir({ src: { deep: { 'a.ts': 'a' } } });
  const source = (name: string) => join(folder, 'src/deep', name);
  const runs = (step = () => {}) => {
    const counted = t.captureFn(step);
    runIfChanged(join(folder, 'stamp'), [join(folder, 'src'), join(folder, 'absent')], counted);
    return counted.calls.length;
  };
  const changes = {
    'the first build': () => {},
    'an edit': () => writeFileSync(source('a.ts'), 'edited'),
    'a new file': () => writeFileSync(source('b.ts'), ''),
    'a rename': () => renameSync(source('b.ts'), source('c.ts')),
    'a removal': () => rmSync(source('c.ts')),
    'an edit during the step': () => {
      writeFileSync(source('a.ts'), 'a');
      runs(() => writeFileSync(source('a.ts'), 'during'));
    },
    'a failure whose cause was undone': () => {
      writeFileSync(source('broken.ts'), '');
      t.throws(() => runs(() => JSON.parse('')), SyntaxError);
      rmSync(source('broken.ts'));
    },
  };
  for (const [name, change] of Object.entries(changes)) {
    change();
    t.strictSame([runs(), runs()], [1, 0], name);
  }
  writeFileSync(source('README.md'), 'text');
  t.equal(runs(), 0, 'a page is no source');
});
