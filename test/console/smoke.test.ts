/** The console loads in a browser. The long tests beside this one cover what it does. */
import t from 'tap';
import { consoleTest } from './harness.ts';

await consoleTest(t, 'a node serves a console that names it', { count: 1 }, async (t, rig) => {
  const page = await rig.open();
  t.equal(await page.getByRole('heading', { level: 1 }).innerText(), 'Overview');
  t.matchStrict(await page.getByText('As seen by').innerText(), /^As seen by n1\b/);
  await rig.screenshot(page, 'smoke');
});
