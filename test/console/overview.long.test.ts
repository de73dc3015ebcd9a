/** The views Overview and Members, on three real nodes and on the responses of 100. */
import type { Page } from 'playwright-core';
import t from 'tap';
import type { Overview } from '../../src/base/overview.ts';
import { until } from '../process/program.ts';
import { consoleTest } from './harness.ts';
import { fakeOverview, largeLinks, largeOverview } from './large-overview.ts';

const STREAM = '**/v1/overview/events';

const tableOf = (page: Page, name = 'Members') => page.getByRole('table', { name, exact: true });
const namesIn = (page: Page, table?: string) => tableOf(page, table).locator('tbody th').allInnerTexts();
const verdict = (page: Page, name: string) => page.getByRole('heading', { name, exact: true }).waitFor();
const setHidden = (page: Page, isHidden: boolean) =>
  page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);

await consoleTest(
  t,
  'the overview and the members',
  { options: ['--max-memory', '1GiB'] },
  async (t, rig) => {
    const { nodes } = rig;
    const overview = async () => (await (await nodes.fetch('/v1/overview')).json()) as Overview;
    await nodes.redis('SET', 'a', '1');
    const page = await rig.open();
    // A starved node may warn that it is running slowly.
    const healthy = page.getByRole('heading', { name: /^Healthy/ });

    await t.test('a healthy cluster shows its tolerance, members and traffic', async (t) => {
      await healthy.waitFor();
      await page.getByText('Every key stays available if any one member fails.').waitFor();
      t.strictSame(await namesIn(page), ['n1', 'n2', 'n3']);
      await page.getByRole('img', { name: /^p50 from [\d.]+ m?s to/ }).waitFor();
      await page
        .getByRole('img', { name: /^Mean from [\d.]+ % to .*; Busiest from .* to (?!0 )[\d.]+ %$/ })
        .waitFor();
      await page
        .getByRole('img', { name: /^Fullest from [\d.]+ MiB to .*; Limit from 1 GiB to 1 GiB$/ })
        .waitFor();
      await rig.check(t, page, 'healthy');
      await rig.screenshot(page, 'overview-healthy');
      await page.getByLabel('Operation', { exact: true }).selectOption('delete');
      await page.getByRole('img', { name: 'p50: none; p99: none' }).waitFor();
      await page.getByLabel('Operation', { exact: true }).selectOption('all');
      await page.getByRole('button', { name: 'Show table' }).click();
      t.matchStrict(await tableOf(page, 'Traffic').innerText(), /\d m?s/);
      t.matchStrict(await tableOf(page, 'Traffic').innerText(), /\d % \(n\d\)\s+[\d.]+ MiB of 1 GiB \(n\d\)/);
      await page.getByRole('button', { name: 'Show charts' }).click();
    });

    // `test/gateway/http/overview.long.test.ts` checks the limit of 5 s on a virtual clock, which load cannot disturb.
    await t.test('a killed node is shown as down, and the verdict recovers after its restart', async (t) => {
      const startMs = performance.now();
      await nodes.cluster.kill('n3');
      await tableOf(page)
        .getByRole('row', { name: /^n3 Down/ })
        .waitFor();
      t.comment(`shown as down after ${Math.round(performance.now() - startMs)} ms`);
      await verdict(page, 'Degraded');
      await page.getByText(/^n3 has been down for (at least )?\d+ seconds? .*: start it/).waitFor();
      await page.getByText('one more failure can make keys unavailable').waitFor();
      await page
        .getByRole('log')
        .getByText(/^Degraded: /)
        .first()
        .waitFor({ state: 'attached' });
      await rig.screenshot(page, 'overview-down');
      await nodes.cluster.restart('n3');
      await tableOf(page)
        .getByRole('row', { name: /^n3 Up/ })
        .waitFor();
      await healthy.waitFor();
      t.strictSame(await namesIn(page), ['n1', 'n2', 'n3']);
    });

    await t.test('the members have a link matrix', async (t) => {
      await page.getByRole('link', { name: 'All details' }).click();
      await tableOf(page, 'Links between members')
        .getByRole('row', { name: /^n1 [\d.]+ m?s [\d.]+ m?s$/ })
        .waitFor();
      t.strictSame(await namesIn(page, 'Links between members'), ['n1', 'n2', 'n3']);
      await rig.screenshot(page, 'members');
      await page.getByRole('link', { name: 'Overview' }).click();
    });

    await t.test('a hidden tab closes the stream, and opens it again when it is shown', async (t) => {
      const closed = page.waitForEvent('requestfailed', (request) =>
        request.url().endsWith('/overview/events'),
      );
      await setHidden(page, true);
      t.matchStrict((await closed).failure(), { errorText: /ABORTED/ });
      const opened = page.waitForResponse(STREAM);
      await setHidden(page, false);
      t.equal((await opened).status(), 200);
    });

    await t.test('a broken stream makes the verdict unknown until it is back', async (t) => {
      await page.route(STREAM, (route) => route.abort());
      for (const isHidden of [true, false]) await setHidden(page, isHidden);
      await page.getByRole('heading', { name: /^Unknown/ }).waitFor();
      t.strictSame(await namesIn(page), ['n1', 'n2', 'n3'], 'the last values stay');
      await rig.screenshot(page, 'overview-stale');
      await page.unroute(STREAM);
      await healthy.waitFor();
    });

    await t.test('100 members stay usable', async (t) => {
      await fakeOverview(page, largeOverview(await overview()));
      await page.route('**/v1/overview/links', (route) => route.fulfill({ json: largeLinks() }));
      await page.reload();
      await verdict(page, 'Keys are unavailable');
      t.strictSame(await namesIn(page), ['n17', 'n42', 'n43', 'n58', 'n71', 'n96', 'n80', 'n99', 'n1', 'n2']);
      t.matchStrict(
        await tableOf(page).innerText(),
        /<b>zone<\/b>\\/,
        'a zone is text, with its control characters escaped',
      );
      await page.getByText('Busiest 110 % (n64)').waitFor();
      await rig.screenshot(page, 'overview-100');
      await page.getByRole('button', { name: 'Show all 6 warnings' }).click();
      await page.getByText('n96 is down').waitFor();
      await rig.check(t, page, 'the overview of 100');

      await page.getByRole('link', { name: 'All details' }).click();
      await page.getByText('340 ms').waitFor();
      t.strictSame(
        [(await namesIn(page)).length, (await namesIn(page, 'Links between members')).length],
        [100, 12],
      );
      await page.getByRole('button', { name: 'p99' }).click();
      await until('the slowest member is first', async () => (await namesIn(page))[0] === 'n64');
      await rig.screenshot(page, 'members-100');
      await page.getByLabel('Filter members').fill('nothing');
      await page.getByText('No member matches').waitFor();
      await page.getByLabel('Filter members').fill('down ZONE-A');
      await verdict(page, '2 of 100 members');
      t.strictSame(await namesIn(page), ['n43', 'n58']);
    });
  },
);
