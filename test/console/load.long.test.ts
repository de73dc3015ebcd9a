/** The Load view in a browser: its addresses, its permissions, and the keys of scripts. */
import t from 'tap';
import { consoleTest } from './harness.ts';
import { KeysPage, put } from './keys-page.ts';

await consoleTest(t, 'the Load view', { count: 1, isSecure: true }, async (t, rig) => {
  const load = new KeysPage(await rig.open('keys?tab=slow'));
  const { page } = load;
  const visit = (route: string) => page.goto(`${rig.nodes.url('n1')}/#/${route}`);

  await t.test('a bookmark of a tab of Keys leads to its report, or to its open key', async (t) => {
    await load.isOpen('Load');
    await load.isOpen('Slow requests on n1');
    await visit('keys?tab=hot');
    await load.isOpen('Keys with the most requests');
    await put(rig, 'plain', 'one');
    await visit('keys?tab=hot&key=plain');
    t.equal(await load.value(), 'one');
    t.equal(await load.tab('Slow log').count(), 0);
  });

  await t.test('the keys of a script take one row, and leave the others to further keys', async (t) => {
    const queue = Array.from({ length: 14 }, (_, i) => `queue:${i}`);
    for (let i = 0; i < 3; i++) await rig.nodes.redis('EVAL', 'return 1', '14', ...queue);
    for (let i = 0; i < 30; i++) await rig.nodes.redis('GET', `user:${i}`);
    await visit('load');
    await load.button('Pause').click();
    const links = page.getByRole('link', { name: /^queue:/ });
    t.strictSame([await page.locator('tbody tr').count(), await links.count()], [25, 1]);
    await page.getByText('13 more keys of this script').click();
    t.strictSame((await links.allInnerTexts()).sort(), queue.sort());
    await rig.check(t, page);
    await rig.screenshot(page, 'load-group');
    await load.link('queue:7').click();
    await load.isOpen('queue:7');
  });

  await t.test('the slow log needs no permission for the status', async () => {
    await rig.nodes.redis('ACL', 'SETUSER', 'ann', 'on', '>secret', '+slowlog|get', '~*');
    const ann = new KeysPage(await rig.open('', { login: { user: 'ann', password: 'secret' } }));
    await ann.isOpen('Keys');
    await ann.link('Load').click();
    await ann.shows('may not see the state of the cluster');
    await ann.tab('Slow log').click();
    await ann.shows('Covers only the requests that n1 handled');
  });
});
