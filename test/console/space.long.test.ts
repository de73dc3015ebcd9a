/** The Space view in a browser. */
import t from 'tap';
import { consoleTest } from './harness.ts';
import { KeysPage, put } from './keys-page.ts';

await consoleTest(t, 'the keyboard leads from the picture to a large key', { count: 1 }, async (t, rig) => {
  await put(rig, 'cache:a', 'v'.repeat(3000), '&ttl=1d');
  await put(rig, '<b>:large', 'v'.repeat(8192), '&db=2');
  const view = new KeysPage(await rig.open('space'));
  const { page } = view;
  const tile = (name: string) => page.getByRole('figure').getByRole('link', { name });
  await view.shows('Every key was measured');
  await put(rig, 'cache:b', 'v'.repeat(2048));
  await view.button('Measure again').click();
  await page.getByRole('row', { name: 'cache: +2.0 KiB, +1 key' }).waitFor();
  await rig.check(t, page);
  await rig.screenshot(page, 'space');
  await tile('db 2: <b>:').press('Enter');
  await tile('<b>:large').waitFor();
  t.equal(await page.locator(':focus').getAttribute('aria-label'), 'Folders');
  await tile('<b>:large').press('Enter');
  await view.isOpen('<b>:large');
  await view.search('<b>:');
  await page.getByRole('row', { name: 'large string 8.0 KiB' }).waitFor();
});
