/** The console at the width of a phone: every number is whole. */
import t from 'tap';
import { consoleTest, PHONE } from './harness.ts';
import { put } from './keys-page.ts';

/** After the next layout, lists the numbers that span two lines, or reach beyond the side of a box that clips them. */
const CUT_NUMBERS = String.raw`new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))).then(() => {
  const cut = [];
  const texts = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
  for (let text; (text = texts.nextNode()); ) {
    if (text.parentElement.closest('.visually-hidden, .load-line')) continue;
    for (const { 0: number, index } of text.data.matchAll(/\b\d[\d,.]*/g)) {
      const range = new Range();
      range.setStart(text, index);
      range.setEnd(text, index + number.length);
      const [rect, second] = range.getClientRects();
      let isCut = second !== undefined;
      for (let box = text.parentElement; rect && box; box = box.parentElement)
        isCut ||= getComputedStyle(box).overflowX !== 'visible' && rect.right > box.getBoundingClientRect().right + 1;
      if (isCut) cut.push(text.data);
    }
  }
  return cut;
})`;

await consoleTest(t, 'the console on a phone', {}, async (t, rig) => {
  const { nodes } = rig;
  await nodes.redis('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
  await nodes.redis('ZADD', 'delayed', '7782400000000001', 'job');
  await nodes.redis('XADD', 'events', '*', 'a', 'b');
  await nodes.redis('XGROUP', 'CREATE', 'events', 'mail', '$');
  for (const [i, name] of [...'abcdefgh'].entries())
    await put(rig, `${name}:x`, 'x'.repeat(900_000 / (i + 1)));
  const page = await rig.open('', { context: { viewport: PHONE } });
  const row = {
    key: 'hot',
    requestsPerSecond: 123_456,
    share: 1,
    timeShare: 1,
    meanMs: 12_345,
    maxMs: 23_456,
  };
  const json = {
    by: 'key',
    windowMs: 10_000,
    requestsPerSecond: 123_456,
    isSampled: true,
    rows: [row],
    missing: [],
  };
  await page.route(/\/v1\/top\?/, (route) => route.fulfill({ json }));

  for (const [route, ready] of [
    ['overview', '.figures'],
    ['members', '.links table'],
    ['events', '.events li'],
    ['ring', '.share-list'],
    ['load', '.load table'],
    ['load?by=slow', 'table[aria-label="Slow requests"]'],
    ['keys', 'table[aria-label="Keys"]'],
    ['keys?key=delayed', '.elements-zset table'],
    ['keys?key=events', '.elements-groups table'],
    ['space', '.space-tile'],
    ['operations', 'main .card:has-text("Repair")'],
  ] as const) {
    await page.goto(`${nodes.url('n1')}/#/${route}`);
    await page.locator(ready).first().waitFor();
    t.strictSame(await page.evaluate(CUT_NUMBERS), [], `no number is cut: ${route}`);
    await rig.check(t, page);
    await rig.screenshot(page, `narrow-${route.replace(/\W/g, '-')}`);
  }

  await t.test('a wrapped table returns to columns in a window that has room for them', async () => {
    await page.goto(`${nodes.url('n1')}/#/keys?key=delayed`);
    await page.locator('.elements .table-wrapped').waitFor();
    await page.setViewportSize({ ...PHONE, width: 600 });
    await page.getByRole('columnheader', { name: 'Score' }).waitFor();
  });
});
