/** The tiles of the Space view, and their layout. */
import t from 'tap';
import { tilesOf } from '../../cli/console/views/space/parts.ts';
import { layOut } from '../../cli/console/views/space/treemap-layout.ts';
import { reportWith } from '../support/space-reports.ts';

t.test('tiles fill the frame in proportion to their sizes', async (t) => {
  const boxes = layOut([6, 6, 4, 3, 2, 2, 1], { left: 0, top: 0, width: 600, height: 400 });
  t.strictSame(
    boxes.map(({ left, top, width, height }) => [left, top, width, height].map(Math.round).join()),
    [
      '0,0,300,200',
      '0,200,300,200',
      '300,0,171,233',
      '471,0,129,233',
      '300,233,120,167',
      '420,233,120,167',
      '540,233,60,167',
    ],
  );
});

t.test('a large key outside the folders has its own tile, and counts once', async (t) => {
  const largest = ['events', 'a:1'].map((key) => ({ db: 0, key, type: 'stream' as const, bytes: 5000 }));
  const tiles = tilesOf({ ...reportWith({ '': 7000, 'a:': 6000 }), largest }, new Uint8Array(0));
  t.strictSame(
    tiles.map(({ kind, name, bytes }) => `${kind} ${name} ${bytes}`),
    ['folder a: 6000', 'key events 5000', 'loose  2000'],
  );
});
