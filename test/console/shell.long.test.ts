/** The frame around the views: keyboard, themes, polling, proxies, and what the browser refuses to run. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import t from 'tap';
import { HOST } from '../process/ports.ts';
import { until } from '../process/program.ts';
import { consoleTest } from './harness.ts';

const hasFocus = (page: Page, text: string) =>
  until(
    `${text} has the focus`,
    async () => (await page.evaluate('document.activeElement.textContent')) === text,
  );

await consoleTest(t, 'the shell', { count: 1 }, async (t, rig) => {
  const url = rig.nodes.url('n1');

  await t.test('the keyboard reaches the views, and the focus follows', async (t) => {
    const page = await rig.open('nowhere');
    t.equal(await page.getByRole('heading', { level: 1 }).innerText(), 'Page not found');
    for (const text of ['Skip to content', 'Overview', 'Members']) {
      await page.keyboard.press('Tab');
      await hasFocus(page, text);
    }
    await page.keyboard.press('Enter');
    await page.locator('h1:focus', { hasText: 'Members' }).waitFor();
    t.equal(await page.getByRole('link', { name: 'Members' }).getAttribute('aria-current'), 'page');
    t.equal(await page.title(), 'Members · n1 · Quoral');
    await page.goBack();
    await hasFocus(page, 'Page not found');
    await rig.closePages(t);
  });

  await t.test('the theme follows the system until one is chosen, on a phone too', async (t) => {
    const page = await rig.open('', {
      context: { colorScheme: 'dark', viewport: { width: 360, height: 740 } },
    });
    const scheme = () => page.evaluate('getComputedStyle(document.body).colorScheme');
    t.equal(await scheme(), 'dark');
    await rig.check(t, page, 'dark');
    await page.getByLabel('Theme').selectOption('light');
    await page.reload();
    await page.getByLabel('Theme').waitFor();
    t.equal(await scheme(), 'light');
    await rig.closePages(t);
  });

  await t.test('a hidden tab stops polling', async (t) => {
    const page = await rig.open();
    const setHidden = (isHidden: boolean) =>
      page.evaluate(`
        Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
        Object.defineProperty(document, 'visibilityState', { value: '${isHidden ? 'hidden' : 'visible'}', configurable: true });
        document.dispatchEvent(new Event('visibilitychange'));`);
    await page.clock.install();
    await page.reload();
    await page.getByText('As seen by').waitFor();
    await page.clock.runFor(1000);
    await setHidden(true);
    await page.evaluate(`{
      const send = fetch;
      window.sent = [];
      window.fetch = (url, init) => (sent.push(url), send(url, init));
    }`);
    await page.clock.runFor(60_000);
    t.strictSame(await page.evaluate('sent'), []);
    await setHidden(false);
    await until('it polls again', () => page.evaluate<boolean>(`sent.includes('v1/whoami')`));
    await rig.closePages(t);
  });

  await t.test("it works under a proxy's path, and revalidates its files", async (t) => {
    const seen: string[] = [];
    const proxy = createServer((incoming, outgoing) => {
      const { url: target = '', method, headers } = incoming;
      if (!target.startsWith('/db/one/')) return void outgoing.writeHead(404).end();
      const path = target.slice('/db/one'.length);
      const upstream = request(url, { path, method, headers, agent: false }, (response) => {
        seen.push(`${path} ${response.statusCode}`);
        response.pipe(outgoing.writeHead(response.statusCode!, response.headers));
      });
      incoming.pipe(upstream.on('error', () => outgoing.destroy()));
      outgoing.on('close', () => upstream.destroy());
    }).listen(0, HOST);
    await once(proxy, 'listening');
    t.teardown(() => void proxy.close());
    const page = await rig.open('', {
      baseUrl: `http://${HOST}:${(proxy.address() as AddressInfo).port}/db/one/`,
    });
    await page.reload();
    await page.getByText('As seen by n1').waitFor();
    t.strictSame(
      seen.filter((line) => line.startsWith('/console/app.js')),
      ['/console/app.js 200', '/console/app.js 304'],
    );
    await rig.closePages(t);
  });

  await t.test('the browser runs neither markup nor a stored value', async (t) => {
    rig.allowErrors(/TrustedHTML|Content Security Policy|MIME type|favicon\.ico/);
    await rig.nodes.redis('SET', 'page', '<!doctype html><script>window.hasRun = true</script>');
    await rig.nodes.redis('SET', 'script', 'window.hasRun = true');
    const page = await rig.open();
    await t.rejects(page.evaluate(`document.body.innerHTML = '<b>text</b>'`), /TrustedHTML/);

    // A page of the same origin without the console's policy, so that only the response's own headers protect it.
    await page.goto(`${url}/get?key=page`);
    t.equal(await page.evaluate('document.contentType'), 'text/plain');
    for (const path of ['/v1/kv/script', '/get?key=script', '/get/key=script', '/redis/get/script']) {
      const outcome = page.evaluate(`new Promise((resolve) => {
        const script = Object.assign(document.createElement('script'), { src: '${path}' });
        script.onload = script.onerror = ({ type }) => resolve(type);
        document.head.append(script);
      })`);
      t.equal(await outcome, 'error', path);
    }
    const download = page.waitForEvent('download');
    await page.evaluate(`location.href = '/v1/kv/page'`);
    await (await download).cancel();
    t.equal(await page.evaluate('window.hasRun'), undefined);
    await page.close();
  });
});
