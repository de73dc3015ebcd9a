/** The Keys view in a browser: creating, editing and deleting keys. */
import t from 'tap';
import { consoleTest } from './harness.ts';
import { KeysPage, put, stored } from './keys-page.ts';

await consoleTest(t, 'changing keys', { count: 1 }, async (t, rig) => {
  const keys = new KeysPage(await rig.open('keys'));
  const { page } = keys;
  const edit = async (text: string) => {
    await keys.button('Edit').click();
    await keys.field('Value').fill(text);
  };
  const save = async (label = 'Save') => {
    await keys.button(label).click();
    await keys.shows(/^Saved\.$/);
  };

  await t.test('a new key is listed, and never replaces an existing one', async (t) => {
    await keys.shows('No keys yet');
    await rig.screenshot(page, 'keys-empty');
    await put(rig, 'taken', 'theirs');
    await keys.button('New key').click();
    await keys.field('Key').fill('taken');
    await keys.field('Value').fill('mine');
    await keys.button('Create key').click();
    await keys.shows('This key already exists');
    await rig.screenshot(page, 'keys-new');
    await keys.field('Key').fill('fresh');
    await keys.button('Create key').click();
    await keys.link('fresh').waitFor();
    t.strictSame([(await stored(rig, 'taken'))?.value, await keys.value()], ['theirs', 'mine']);
  });

  await t.test('an edit keeps the TTL, the line endings and the byte order mark', async (t) => {
    await put(rig, 'notes', '\ufeffone\r\ntwo\r\n', '&ttl=1d');
    const { expiresAt } = (await stored(rig, 'notes'))!;
    await keys.open('notes');
    await keys.button('Edit').click();
    await keys.field('Value').press('Control+End');
    await page.keyboard.type('3\n');
    await save();
    t.strictSame(await stored(rig, 'notes'), { value: '\xef\xbb\xbfone\r\ntwo\r\n3\r\n', expiresAt });
  });

  await t.test('a conflict keeps the text, even while another key is open', async (t) => {
    await put(rig, 'notes', 'plain');
    await keys.button('Reload').click();
    await edit('mine');
    await put(rig, 'notes', 'theirs', '&ttl=2d');
    const theirs = (await stored(rig, 'notes'))!;
    await keys.button('Save').click();
    await keys.shows('the key has changed since you opened it');
    t.equal(await keys.value('Current value'), 'theirs');
    await page.keyboard.press('Enter');
    await rig.check(t, page, 'a conflict');
    t.strictSame(await stored(rig, 'notes'), theirs, 'a second Enter overwrites nothing');
    await rig.screenshot(page, 'keys-conflict');
    await keys.open('fresh');
    await page.goBack();
    t.equal(await keys.field('Value').inputValue(), 'mine');
    await save('Overwrite with mine');
    t.strictSame(await stored(rig, 'notes'), { ...theirs, value: 'mine' });
  });

  await t.test('a key that was deleted during an edit can be created again', async (t) => {
    await edit('again');
    await rig.nodes.redis('DEL', 'notes');
    await keys.button('Save').click();
    await keys.shows('the key was deleted or has expired');
    await save('Create key');
    t.strictSame(await stored(rig, 'notes'), { value: 'again', expiresAt: null });
  });

  await t.test('a lost response is reported as a write that may have happened', async (t) => {
    await edit('lost');
    await page.route(/\/v1\/kv\//, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await keys.button('Save').click();
    await keys.shows('may have taken effect');
    t.equal((await stored(rig, 'notes'))?.value, 'lost');
    await keys.button('Save').click();
    await keys.shows('now has the same value as yours');
    await keys.button('Discard mine').click();
    t.equal(await keys.value(), 'lost');
  });

  await t.test('a binary value is edited as hex, and gets and loses a TTL', async (t) => {
    const key = Uint8Array.of(0xff, 0, 0x2f);
    await put(rig, key, Uint8Array.of(0xc3, 0x0d, 0));
    await keys.open('\\xff\\x00/');
    t.matchStrict(await keys.value(), /^0000 {2}c3 0d 00 /);
    await keys.button('Edit').click();
    await keys.select('Edit as').selectOption('text');
    await keys.shows('Plain text cannot hold all bytes');
    t.equal(await keys.select('Edit as').inputValue(), 'hex');
    await keys.field('Value').fill(`${await keys.field('Value').inputValue()} fe`);
    await save();

    await keys.button('Change TTL').click();
    await keys.field('Duration').fill('3d');
    await rig.check(t, page, 'the TTL dialog');
    await rig.screenshot(page, 'keys-ttl');
    await keys.button('Set TTL').click();
    await keys.shows(/^in [23]d /);
    t.matchStrict(await stored(rig, key), { value: '\xc3\r\0\xfe', expiresAt: /^\d+$/ });
    await keys.button('Change TTL').click();
    await keys.select('TTL').selectOption('none');
    await keys.button('Remove TTL').click();
    await page.getByRole('definition').getByText('never').waitFor();
    t.strictSame(await stored(rig, key), { value: '\xc3\r\0\xfe', expiresAt: null });
  });

  await t.test(
    'a collection is shown, keeps its type when its TTL changes, and is never overwritten',
    async (t) => {
      const json = '{"type":"hash","value":{"name":"Ada"}}\n';
      await put(rig, 'user', 'text');
      await keys.open('user');
      await edit('mine');
      await put(rig, 'user', json, '&type=hash');
      await keys.button('Save').click();
      await keys.shows('the key now holds a hash');
      t.equal(await keys.button('Overwrite with mine').getAttribute('aria-disabled'), 'true');
      await keys.button('Discard mine').click();
      await keys.shows('1 element');
      await keys.shows('Ada');
      t.equal(await keys.button('Edit').count(), 0);
      await rig.screenshot(page, 'keys-collection');
      await keys.button('Change TTL').click();
      await keys.button('Set TTL').click();
      await keys.shows('TTL changed.');
      await keys.shows('1 element');
      t.matchStrict(await stored(rig, 'user'), { expiresAt: /^\d+$/ });
      await keys.button('Change TTL').click();
      await keys.select('TTL').selectOption('none');
      await keys.button('Remove TTL').click();
      await page.getByRole('definition').getByText('never').waitFor();
      await keys.shows('1 element');
      t.strictSame(await stored(rig, 'user'), { value: json, expiresAt: null });
      await keys.button('Delete').click();
      await keys.button('Delete key').click();
      await keys.shows('This key does not exist');
    },
  );

  await t.test('a delete asks first, and spares a value that the user has not seen', async (t) => {
    await keys.link('fresh').click();
    await keys.isOpen('fresh');
    await keys.button('Delete').click();
    await keys.button('Cancel').click();
    await keys.button('Delete').click();
    await put(rig, 'fresh', 'newer');
    await keys.button('Delete key').click();
    await keys.shows('Not deleted');
    t.equal(await keys.value(), 'newer');
    await keys.button('Delete').click();
    await keys.button('Delete key').click();
    await keys.shows('This key does not exist');
    await keys.link('fresh').waitFor({ state: 'detached' });
    t.equal(await stored(rig, 'fresh'), null);
  });

  await t.test('another database has its own list, and takes the edits', async (t) => {
    await put(rig, 'taken', 'in three', '&db=3');
    await keys.select('Database').selectOption('3');
    await keys.link('notes').waitFor({ state: 'detached' });
    await keys.link('taken').click();
    await edit('changed');
    await save();
    await rig.check(t, page, 'another database');
    await rig.screenshot(page, 'keys-database');
    t.strictSame(await keys.listed(), ['taken']);
    t.equal(await (await rig.nodes.fetch('/v1/kv/taken?db=3')).text(), 'changed');
    t.equal((await stored(rig, 'taken'))?.value, 'theirs');
  });
});
