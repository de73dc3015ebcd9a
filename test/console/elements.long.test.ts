/** The Keys view in a browser: the tables of collections, their lookups, and changes to single elements. */
import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { until } from '../process/program.ts';
import { consoleTest } from './harness.ts';
import { KeysPage, put } from './keys-page.ts';

const range = (length: number) => Array.from({ length }, (_, i) => i);
const base64 = (latin1: string) => Buffer.from(latin1, 'latin1').toString('base64');

class ElementsPage extends KeysPage {
  async find(text: string, lookup?: string): Promise<void> {
    if (lookup !== undefined) await this.select('Lookup').selectOption({ label: lookup });
    await this.page.getByRole('searchbox', { name: /^Find / }).fill(text);
    await this.button('Find').click();
  }

  turn(name: string): Promise<void> {
    return this.page.getByLabel('Pages of elements').getByRole('button', { name }).click();
  }

  /** Waits until the table starts with these rows. */
  async startsWith(expected: readonly string[], table = 'Elements'): Promise<void> {
    await until(`the table starts with ${expected.join(', ')}`, async () => {
      const texts = await this.page.locator(`table[aria-label="${table}"] tbody tr`).allInnerTexts();
      const rows = texts.slice(0, expected.length).map((text) => text.replace(/\s+/g, ' ').trim());
      if (!isDeepStrictEqual(rows, expected)) throw new Error(`it starts with ${rows.join(', ')}`);
      return true;
    });
  }

  async edit(element: string, label: string, text: string): Promise<void> {
    await this.button(`Edit ${element}`).click();
    await this.field(label).fill(text);
    await this.button('Save').click();
  }

  async add(noun: string, inputs: Readonly<Record<string, string>>): Promise<void> {
    await this.button(`Add ${noun}`).click();
    await this.submit(inputs);
  }

  async submit(inputs: Readonly<Record<string, string>>): Promise<void> {
    for (const [label, text] of Object.entries(inputs)) await this.field(label).fill(text);
    await this.button('Add').click();
  }

  async delete(noun: string, name: string): Promise<void> {
    await this.button(`Delete ${noun} ${name}`).click();
    await this.page
      .getByRole('dialog')
      .getByRole('button', { name: `Delete ${noun}` })
      .click();
  }
}

await consoleTest(t, 'elements of collections', { count: 1, isSecure: true }, async (t, rig) => {
  const keys = new ElementsPage(await rig.open('keys', { context: { timezoneId: 'Asia/Tokyo' } }));
  const { page } = keys;
  const redis = (line: string) => rig.nodes.redis(...line.split(' '));
  const open = async (type: string, value: unknown, key = type) => {
    await put(rig, key, JSON.stringify({ value }), `&type=${type}&ttl=1h`);
    await keys.open(key);
  };
  const hasTtl = async (key: string) => Number(await redis(`TTL ${key}`)) > 0;

  await t.test('a hash is paged and searched by field', async () => {
    await open(
      'hash',
      Object.fromEntries([...range(12_000).map((i) => [`f${10_000 + i}`, `v${i}`]), ['z*', '<b>']]),
    );
    await keys.turn('Next');
    await keys.startsWith(['f10050 v50']);
    await keys.turn('Previous');
    await keys.startsWith(['f10000 v0']);
    await rig.screenshot(page, 'elements-hash');
    await keys.find('*', 'Contains');
    await keys.startsWith(['z* <b>']);
    await keys.find('f2199', 'Starts with');
    await keys.shows('Page 1: 10 fields');
  });

  await t.test('a change ignores writes to other fields, and asks about one to its own', async (t) => {
    await redis('HSET hash other 1');
    await keys.edit('field f21990', 'Value', 'first');
    await keys.startsWith(['f21990 first']);
    await redis('HSET hash f21990 theirs');
    await keys.edit('field f21990', 'Value', 'mine');
    t.equal(await keys.value('Current value'), 'theirs');
    await page.keyboard.press('Enter');
    await rig.check(t, page, 'a conflict');
    await rig.screenshot(page, 'elements-conflict');
    t.equal(await redis('HGET hash f21990'), 'theirs');
    await keys.button('Overwrite with mine').click();
    await keys.startsWith(['f21990 mine']);
    await redis('HSET hash f21990 again');
    await keys.delete('field', 'f21990');
    await keys.button('Delete anyway').click();
    await keys.startsWith(['f21991 v11991']);
    await keys.shows('12,001 elements');
    t.ok(await hasTtl('hash'));
  });

  await t.test('a field gets a TTL, keeps it through an edit, and loses it again', async (t) => {
    const deadlines = () => redis('HPEXPIRETIME online FIELDS 2 ada grace') as Promise<number[]>;
    await open('hash', { ada: 'desk', grace: 'lab' }, 'online');
    await keys.button('Expire field ada').click();
    await keys.field('Duration').fill('10m');
    await keys.button('Set TTL').click();
    await page.getByRole('row', { name: /^ada desk in (9|10)/ }).waitFor();
    await rig.screenshot(page, 'elements-field-ttl');
    const [deadline] = await deadlines();
    await keys.edit('field ada', 'Value', 'away');
    await keys.shows('Saved.');
    t.strictSame([await redis('HGET online ada'), await deadlines()], ['away', [deadline, -1]]);
    await page.getByRole('row', { name: /^ada away/ }).waitFor();
    await keys.button('Expire field ada').click();
    await keys.select('TTL').selectOption('Never expire');
    await keys.button('Remove TTL').click();
    await keys.startsWith(['ada away', 'grace lab']);
    t.strictSame([await deadlines(), await hasTtl('online')], [[-1, -1], true]);
  });

  await t.test('a set keeps its TTL when its only member is replaced, and merges no members', async (t) => {
    await open('set', ['a']);
    await keys.edit('member a', 'Member', 'b');
    await keys.startsWith(['b']);
    t.ok(await hasTtl('set'));
    await redis('SADD set c');
    await keys.edit('member b', 'Member', 'c');
    await keys.shows('already has this member');
    await keys.button('Cancel').click();
    await keys.delete('member', 'b');
    await keys.startsWith(['c']);
  });

  await t.test('a sorted set is in rank order, also with numeric members', async () => {
    await open('zset', { 1: 'inf', 2: 0.1, 3: -5, ada: 7 });
    await keys.startsWith(['0 3 -5', '1 2 0.1', '2 ada 7', '3 1 inf']);
    await keys.edit('member 2', 'Score', '8');
    await keys.startsWith(['0 3 -5', '1 ada 7', '2 2 8']);
    await keys.find('a');
    await keys.startsWith(['1 ada 7']);
    await keys.select('Lookup').selectOption('From score');
    await keys.shows('A score is a number');
    await keys.find('8');
    await keys.startsWith(['2 2 8', '3 1 inf']);
    await keys.select('Order').selectOption('Highest first');
    await keys.startsWith(['2 2 8', '1 ada 7']);
    await keys.delete('member', 'ada');
    await keys.startsWith(['1 2 8', '0 3 -5']);
  });

  await t.test('a list refuses a change after a shift, even if the index has an equal value', async (t) => {
    await open('list', ['a', 'a', 'b', 'a', 'c']);
    await keys.startsWith(['0 a']);
    await redis('RPOPLPUSH list list');
    await keys.edit('element 1', 'Value', 'wrong');
    await keys.shows('the list has changed');
    await keys.button('Cancel').click();
    await keys.startsWith(['0 c']);
    await keys.delete('element', '4');
    await keys.shows('Page 1: 4 elements');
    await keys.select('Order').selectOption('Tail first');
    await keys.find('a', 'From value');
    await keys.startsWith(['2 a', '1 a', '0 c']);
    await keys.edit('element 1', 'Value', 'x');
    await keys.shows('Saved.');
    const [file] = await Promise.all([page.waitForEvent('download'), keys.button('Download').click()]);
    t.strictSame(JSON.parse(await readFile(await file.path(), 'utf8')).value, ['c', 'x', 'a', 'b']);
    t.ok(await hasTtl('list'));
  });

  await t.test('long elements shorten the page, and the download has all pages', async (t) => {
    await open(
      'list',
      range(10).map((i) => `${i}`.repeat(200_000)),
      'long',
    );
    await keys.shows('Page 1: 7 elements');
    await keys.turn('Next');
    await keys.startsWith([`7 ${'7'.repeat(160)}… 195.3 KiB`]);
    const [file] = await Promise.all([page.waitForEvent('download'), keys.button('Download').click()]);
    t.equal(JSON.parse(await readFile(await file.path(), 'utf8')).value.length, 10);
    await page.getByRole('button', { name: /^888/ }).click();
    t.equal((await keys.value()).length, 32 * 1024);
    await page.keyboard.press('Escape');
  });

  await t.test('a stream starts at its newest entry, and shows its groups', async (t) => {
    const id = (i: number) => `${Date.UTC(2030, 0, 1, 0, i)}-0`;
    const row = (i: number) => `${id(i)} 2030-01-01 09:${`${i}`.padStart(2, '0')}:00 n ${i}`;
    await open('stream', { entries: range(60).map((i) => ({ id: id(i), fields: ['n', `${i}`] })) });
    await redis('XGROUP CREATE stream mail 0');
    await redis('XREADGROUP GROUP mail w1 COUNT 3 STREAMS stream >');
    await keys.button('Reload').last().click();
    await keys.startsWith([`mail 57 3 1 ${id(2)}`], 'Consumer groups');
    await keys.startsWith([row(59), row(58)]);
    await rig.screenshot(page, 'elements-stream');
    await redis('XTRIM stream MAXLEN 58');
    await keys.turn('Next');
    await keys.startsWith([row(9)]);
    await keys.find('2030-01-01 09:05');
    await keys.startsWith([row(5)]);
    await keys.delete('entry', id(5));
    await keys.startsWith([row(4)]);
    await rig.check(t, page, 'a stream');
    await redis('XTRIM stream MAXLEN 0');
    await keys.find('');
    await keys.shows(/^No entries$/);
  });

  for (const [type, value, noun, inputs, rows] of [
    ['hash', { a: '1' }, 'field', { Field: 'b\\xff', Value: '2' }, ['a 1', 'b\\xff 2']],
    ['set', ['a'], 'member', { Member: 'b' }, ['a', 'b']],
    ['zset', { a: 1 }, 'member', { Member: 'b', Score: '-inf' }, ['0 b -inf', '1 a 1']],
    ['list', ['a', 'b'], 'element', { Value: 'a' }, ['0 a', '1 b', '2 a']],
    [
      'stream',
      { entries: [{ id: '99999999999999-0', fields: ['a', '1'] }] },
      'entry',
      { Field: 'b', Value: '2' },
      ['99999999999999-1 b 2'],
    ],
  ] as const) {
    await t.test(`adding to a ${type} keeps its TTL, and does not recreate a deleted key`, async (t) => {
      const key = `add:${type}`;
      await open(type, value, key);
      await keys.add(noun, inputs);
      await keys.startsWith(rows);
      t.ok(await hasTtl(key));
      await keys.button(`Add ${noun}`).click();
      await redis(`DEL ${key}`);
      await keys.submit(inputs);
      await keys.shows('Not added: the key no longer exists.');
      t.equal(await redis(`EXISTS ${key}`), 0);
      await keys.button('Cancel').click();
    });
  }

  await t.test('adding refuses an invalid score, and replaces no field or member', async (t) => {
    await open('zset', { a: 1 }, 'scores');
    await keys.add('member', { Member: 'a', Score: 'high' });
    await keys.shows('A score is a number');
    await keys.submit({ Score: '2' });
    await keys.shows('this member already exists');
    await keys.button('Cancel').click();
    await open('hash', { a: '1' }, 'fields');
    await keys.add('field', { Field: 'a', Value: '2' });
    await keys.shows('this field already exists');
    await keys.button('Cancel').click();
    t.strictSame([await redis('ZSCORE scores a'), await redis('HGET fields a')], ['1', '1']);
  });

  await t.test(
    'a list takes an element at its head, and a stream an entry with several fields',
    async (t) => {
      await open('list', ['a'], 'queue');
      await keys.button('Add element').click();
      await keys.select('Add at').selectOption('Head');
      await keys.submit({ Value: 'first' });
      await keys.startsWith(['0 first', '1 a']);
      await keys.open('stream');
      for (const name of ['Add entry', 'Another field', 'Another field', 'Remove last field'])
        await keys.button(name).click();
      await rig.check(t, page, 'a new entry');
      await rig.screenshot(page, 'elements-add');
      await keys.submit({ Field: 'a', Value: '1', 'Field 2': 'b', 'Value 2': '2' });
      await keys.shows('Added.');
      const [entry] = (await redis('XRANGE stream - +')) as [string, string[]][];
      t.strictSame(entry![1], ['a', '1', 'b', '2']);
    },
  );

  await t.test('binary keys, fields and values work in another database', async (t) => {
    const body = JSON.stringify({ valueBase64: { [base64('\xfb\xff')]: base64('\0\xfe') } });
    await put(rig, Uint8Array.of(0xff), body, '&type=hash&db=3');
    await keys.select('Database').selectOption('3');
    await keys.open('\\xff');
    await keys.find('\\xfb');
    await keys.edit('field \\xfb\\xff', 'Value', 'c3 00');
    await keys.startsWith(['\\xfb\\xff \\xc3\\x00']);
    await keys.delete('field', '\\xfb\\xff');
    await keys.shows('This key does not exist');
    t.equal((await rig.nodes.fetch('/v1/kv/%ff?db=3')).status, 404);
  });

  await t.test('a restricted user sees the elements, and why the rest is denied', async (t) => {
    await redis('ACL SETUSER ann on >secret %R~* +get +@set');
    const ann = new ElementsPage(
      await rig.open('keys?key=zset', { login: { user: 'ann', password: 'secret' } }),
    );
    await ann.startsWith(['0 3 -5', '1 2 8', '2 1 inf']);
    await ann.shows('may not look up members: that needs the permissions zrange, zcard.');
    await ann.open('set');
    await ann.startsWith(['c']);
    await ann.shows('may not edit members: that needs the permission eval.');
    await ann.shows('may not add members: that needs the permission eval.');
    t.ok(await ann.button('Add member').isDisabled());
    t.equal(await ann.button('Edit member c').count(), 0);
    await ann.delete('member', 'c');
    await ann.shows('No permissions to access a key');
  });
});
