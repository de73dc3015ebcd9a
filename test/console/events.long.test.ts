/** The timeline of events and the marks on the charts, on three real nodes and on a long history. */
import type { Page } from 'playwright-core';
import t from 'tap';
import type { ClusterEvent, EventsReport } from '../../src/base/cluster-event.ts';
import type { Overview } from '../../src/base/overview.ts';
import { until } from '../process/program.ts';
import { consoleTest, PHONE } from './harness.ts';
import { fakeOverview } from './large-overview.ts';

const rowsOf = (page: Page, name = 'Events') =>
  page.getByRole('list', { name, exact: true }).getByRole('listitem');
const chartOf = (page: Page, title: string) => page.getByRole('figure').filter({ hasText: title });

await consoleTest(t, "the cluster's events", { isSecure: true }, async (t, rig) => {
  const { nodes } = rig;
  const page = await rig.open('events');
  const eventOf = (kind: string, member: string): Promise<ClusterEvent> =>
    until(`the event ${kind} of ${member}`, async () => {
      const { events } = (await (await nodes.fetch('/v1/events')).json()) as EventsReport;
      return events.findLast((event) => event.kind === kind && event.member === member);
    });
  const rowOf = ({ text }: ClusterEvent) => rowsOf(page).filter({ hasText: text }).first();

  await t.test(
    'without a quorum, the timeline shows the outage and names the missing histories',
    async (t) => {
      await rowOf(await eventOf('start', 'n3')).waitFor();
      await nodes.cluster.kill('n3');
      const down = rowsOf(page).filter({ hasText: 'n3 is down' }).first();
      t.matchStrict(await down.innerText(), /\d:\d\d:\d\d.*\s(Warning|Error)\s.*\bn3\b.*Seen by n[12]/s);
      await nodes.cluster.node('n2').end('SIGTERM');
      await rowsOf(page).filter({ hasText: 'n1 lacks a quorum' }).first().waitFor();
      for (const name of ['n2', 'n3']) await page.getByText(`${name} is not included: `).waitFor();
      await rig.check(t, page, 'two members are down');
      await rig.screenshot(page, 'events-down');
    },
  );

  await t.test('returned members add their stop and their crash, newest first', async (t) => {
    await nodes.cluster.restart('n2', 'n3');
    await rowOf(await eventOf('stop', 'n2')).waitFor();
    await rowOf(await eventOf('crash', 'n3')).waitFor();
    await page.getByText('is not included').waitFor({ state: 'detached' });
    const times = await page.evaluate<string[]>(
      `[...document.querySelectorAll('main time')].map((time) => time.dateTime)`,
    );
    t.strictSame(times, times.toSorted().reverse());
    await rig.screenshot(page, 'events');
  });

  await t.test('every chart marks the events, and the keyboard opens a mark', async (t) => {
    const crash = await eventOf('crash', 'n3');
    await page.getByRole('link', { name: 'Overview' }).click();
    for (const title of ['Requests per second', 'Latency', 'CPU', 'Memory'])
      await chartOf(page, title)
        .getByRole('button', { name: /^(Warning|Error) at .*\bn[123]\b/ })
        .first()
        .waitFor();
    // Marks regroup as the axis moves, so the axis is frozen while the keys walk over them.
    await fakeOverview(page, (await (await nodes.fetch('/v1/overview')).json()) as Overview);
    await page.reload();
    await page.locator('.chart-mark').first().waitFor();
    await page.getByRole('button', { name: 'Show table' }).focus();
    const listed = rowsOf(page, 'Events of the selected mark');
    const texts: string[] = [];
    for (
      let left = await chartOf(page, 'Requests per second').getByRole('button').count();
      left > 0;
      left--
    ) {
      await page.keyboard.press('Tab');
      await page.keyboard.press('Enter');
      await page.locator('.chart-mark:focus[aria-expanded=true]').waitFor();
      texts.push(...(await listed.allInnerTexts()));
    }
    t.ok(
      texts.some((text) => text.includes(crash.text)),
      texts.join('\n'),
    );
    await rig.check(t, page, 'a mark is open');
    await page.keyboard.press('Enter');
    await listed.first().waitFor({ state: 'detached' });
    await rig.screenshot(page, 'events-marks');
  });

  await t.test('a user without the permission is told why there are no events', async (t) => {
    await nodes.redis('ACL', 'SETUSER', 'ann', 'on', '>secret', '+quoral|status');
    const ann = await rig.open('', { login: { user: 'ann', password: 'secret' } });
    const reason = "The user ann may not see the cluster's events";
    await ann.getByRole('region', { name: 'Traffic' }).getByText(reason).waitFor();
    t.equal(await ann.locator('.chart-mark').count(), 0);
    await ann.getByRole('link', { name: 'Events' }).click();
    await ann.getByText('Not permitted').waitFor();
    await ann.getByText(reason).waitFor();
    await ann.close();
  });

  await t.test(
    "a long history has local dates, and keeps unknown kinds and users' text as text",
    async (t) => {
      const history = Array.from(
        { length: 150 },
        (_, i): ClusterEvent => ({
          at: Date.UTC(2020, 2, 17, 20, i),
          kind: 'of-a-later-release',
          severity: 'error',
          text: `${i}: <img src=x>\u202e${'x'.repeat(i === 149 ? 200 : 1)}`,
          seenBy: ['n1', 'n2', 'n3', 'n4', 'n5'],
        }),
      );
      const context = { viewport: PHONE, locale: 'en-GB', timezoneId: 'Asia/Tokyo' };
      const phone = await rig.open('keys', { context });
      await phone.route(/\/v1\/events\?/, (route) => {
        const limit = Number(new URL(route.request().url()).searchParams.get('limit'));
        return route.fulfill({
          json: { events: history.slice(-limit), hasMore: limit < history.length, missing: [] },
        });
      });
      await phone.getByRole('link', { name: 'Events' }).click();
      await phone.getByText('in the time zone Asia/Tokyo').waitFor();
      t.matchStrict(
        await rowsOf(phone).first().innerText(),
        /^18\/03\/2020, 07:29:00\s+Error\s+149: <img src=x>\\u\{202e\}x{200}\s+Seen by n1, n2, n3 and 2 more$/,
      );
      t.equal(await rowsOf(phone).count(), 100);
      await phone.getByRole('button', { name: 'Pause' }).click();
      await phone.getByRole('button', { name: 'Show earlier events' }).press('Enter');
      await rowsOf(phone).nth(149).waitFor();
      t.equal(await phone.locator(':focus').innerText(), 'Show fewer events');
    },
  );
});
