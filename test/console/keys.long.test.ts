/** The Keys view in a browser: listing and reading keys, the reports that link to them, and users with few permissions. */
import { readFile } from 'node:fs/promises';
import t from 'tap';
import { PAGE_KEYS } from '../../cli/console/views/keys/key-search.ts';
import { consoleTest } from './harness.ts';
import { KeysPage, put, putMany, stored } from './keys-page.ts';

const TAG = '<img src=x onerror=alert(1)>';

await consoleTest(t, 'reading keys', { count: 1, isSecure: true }, async (t, rig) => {
  await putMany(rig, 'user:', PAGE_KEYS + 10);
  const keys = new KeysPage(await rig.open('keys?prefix=user:'));
  const { page } = keys;

  await t.test('the pages of a prefix hold each key once, and fetch no value', async (t) => {
    await keys.shows(`Page 1: ${PAGE_KEYS} keys`);
    const first = await keys.listed();
    const urls: string[] = [];
    page.on('request', (request) => urls.push(request.url()));
    await keys.button('Next').click();
    await keys.shows('Page 2: 10 keys, end of the list');
    t.equal(new Set([...first, ...(await keys.listed())]).size, PAGE_KEYS + 10);
    await keys.button('Previous').click();
    await keys.shows('Page 1');
    t.strictSame(await keys.listed(), first);
    t.strictSame(
      urls.filter((url) => /values|\/v1\/kv\//.test(url)),
      [],
    );
  });

  await t.test('JSON keeps its numbers, and the URL keeps the prefix and the key', async (t) => {
    await put(rig, 'user:7', '{"id":12345678901234567890}', '&ttl=1h');
    await keys.open('user:7');
    await page.reload();
    t.equal(await keys.value(), '{\n  "id": 12345678901234567890\n}');
    t.equal(await keys.field('Prefix').inputValue(), 'user:');
    await rig.screenshot(page, 'keys-browse');
  });

  await t.test('keys that a URL would alter are listed and opened', async (t) => {
    const cases = [
      ['..'],
      ['a/b'],
      ['a/incr'],
      ['?x'],
      ['%2F'],
      ['#a+b&c'],
      [' ', '\\x20'],
      ['\u202e', '\\u{202e}'],
    ] as const;
    for (const [key, name = key] of [...cases, [Uint8Array.of(0xfe, 0x5c), '\\xfe\\\\'] as const]) {
      await put(rig, key, `of ${String(name)}`);
      await keys.search(String(name));
      await keys.link(String(name).replace('a/', '')).click();
      await keys.isOpen(String(name));
      t.equal(await keys.value(), `of ${String(name)}`);
    }
  });

  await t.test('folders open, breadcrumbs lead back, and the order, start and count apply', async (t) => {
    const deep = 'a-folder-with-a-name-that-is-much-too-long-for-a-narrow-window/';
    for (const name of ['', '/x', `${deep}eu:west:1`, 'db:1', 'db:2', 'é'])
      await put(rig, `srv/${name}`, 'x');
    await page.goto(page.url().replace(/\?.*/, ''));
    await keys.link('srv/').click();
    await keys.shows('3 folders, 2 keys');
    t.strictSame(await keys.listed(), ['srv/', '/', deep, 'db:', 'é']);
    await keys.button('Count').click();
    await keys.shows('6 keys in all');
    await rig.screenshot(page, 'keys-folders');
    for (const name of [deep, 'eu:', 'west:']) await keys.link(name).click();
    await keys.link('1').waitFor();
    await rig.check(t, page);
    await rig.screenshot(page, 'keys-deep');
    await keys.link('srv/').click();
    await keys.shows('3 folders, 2 keys');
    await keys.button('Ascending').click();
    await keys.button('Descending').waitFor();
    await keys.field('After key').fill('srv/db:');
    await keys.button('Search').click();
    await keys.shows('2 folders, 1 key');
    t.strictSame(await keys.listed(), [deep, '/', 'srv/']);
  });

  await t.test('while the index is unavailable, the list is a scan', async (t) => {
    const json = { code: 'QUORUM_UNAVAILABLE', detail: 'too few indexes are complete', definite: true };
    await page.route(/\/v1\/keys\?/, (route) => route.fulfill({ status: 503, json }), { times: 1 });
    await page.goto(page.url().replace(/\?.*/, '?prefix=srv/d'));
    await keys.shows('Page 1: 2 keys');
    t.strictSame((await keys.listed()).sort(), ['srv/db:1', 'srv/db:2']);
    await keys.button('Search').click();
    await keys.link('db:').waitFor();
  });

  await t.test('a large value is cut short, and downloaded whole', async (t) => {
    const value = 'A line of a large value.\r\n'.repeat(12_000);
    await put(rig, 'large', value);
    await keys.open('large');
    await keys.shows('Only the start is shown');
    t.ok((await keys.value()).length < value.length / 4);
    await rig.screenshot(page, 'keys-large');
    const [download] = await Promise.all([page.waitForEvent('download'), keys.button('Download').click()]);
    t.ok((await readFile(await download.path(), 'utf8')) === value);
  });

  await t.test('an HTML tag stays text in the list, the value, the hot keys and the slow log', async (t) => {
    await rig.nodes.redis('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    for (let i = 0; i < 30; i++) await put(rig, TAG, TAG);
    await rig.nodes.redis('CONFIG', 'SET', 'slowlog-log-slower-than', '-1');
    for (const [route, title] of [
      ['keys?prefix=<', 'Stored keys'],
      ['load', 'Keys with the most requests'],
      ['load?by=slow', 'Slow requests on n1'],
    ] as const) {
      await put(rig, TAG, TAG);
      await page.goto(`${rig.nodes.url('n1')}/#/${route}`);
      await keys.isOpen(title);
      await keys.link(TAG).first().waitFor();
      t.equal(await page.locator('main img').count(), 0);
      await rig.check(t, page);
      await rig.screenshot(page, `keys-${title}`);
      await keys.link(TAG).first().click();
      await keys.isOpen(TAG);
      t.equal(await keys.value(), TAG);
      t.equal(await page.locator('main img').count(), 0);
    }
    await rig.check(t, page);
  });

  await t.test('the Load view shows keys, scripts and clients as text, and opens a key', async (t) => {
    await page.getByRole('link', { name: 'Load', exact: true }).click();
    for (const [tab, text] of [
      ['Waits', 'No request is waiting'],
      ['Clients', 'e.g.'],
      ['Scripts', `return '${TAG}'`],
      ['Hot keys', TAG],
    ] as const) {
      await rig.nodes.redis('EVAL', `return '${TAG}'`, '1', TAG);
      await keys.tab(tab).click();
      await page.getByRole('tabpanel').getByText(text).first().waitFor();
      t.equal(await page.locator('main img').count(), 0);
      if (tab === 'Scripts') await rig.check(t, page);
    }
    await keys.link(TAG).first().click();
    await keys.isOpen(TAG);
    await rig.closePages(t);
  });

  await t.test(
    'a read-only user with some keys sees why, and decides whether a long search goes on',
    async (t) => {
      await putMany(rig, 'hidden:', 5000);
      await put(rig, 'app:1', 'one');
      await rig.nodes.redis('ACL', 'SETUSER', 'ann', 'on', '>secret', '+@read', '%R~app:*');
      const ann = new KeysPage(await rig.open('keys', { login: { user: 'ann', password: 'secret' } }));
      await ann.shows('may read only some keys');
      const more = ann.button('Continue search').and(ann.page.locator(':not([aria-disabled])'));
      const end = ann.page.getByText('end of the list');
      await more.waitFor();
      t.matchStrict(await ann.page.getByText(/^Searched /).innerText(), /^Searched \d\d?\.\d % of the store/);
      await rig.screenshot(ann.page, 'keys-paused');
      while (!(await end.isVisible())) {
        await more.click();
        await more.or(end).waitFor();
      }
      t.strictSame(await ann.listed(), ['app:1']);

      await ann.search('app:');
      await ann.link('1').click();
      await ann.isOpen('app:1');
      await ann.search('ap');
      await ann.shows('Sorting is unavailable');
      await ann.shows('The user ann may not write values');
      for (const name of ['New key', 'Edit', 'Change TTL', 'Delete'])
        t.ok(await ann.button(name).isDisabled(), name);
      await rig.check(t, ann.page, 'a read-only user');
      await rig.screenshot(ann.page, 'keys-read-only');
      await ann.open('user:7');
      await ann.shows('has no permission to read this key');

      await rig.nodes.redis('ACL', 'SETUSER', 'ann', '+set');
      await ann.open('app:1');
      await ann.button('Edit').click();
      await ann.field('Value').fill('two');
      await ann.button('Save').click();
      await ann.shows(/has no permission to .*write this key\.$/);
      t.strictSame(
        [await ann.field('Value').inputValue(), (await stored(rig, 'app:1'))?.value],
        ['two', 'one'],
      );
      await ann.link('Load').click();
      await ann.tab('Slow log').click();
      await ann.shows('may not read the slow log');
    },
  );
});
