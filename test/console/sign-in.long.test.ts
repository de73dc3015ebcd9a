/** Signing in and out, and what users with few permissions see. */
import type { Page } from 'playwright-core';
import t from 'tap';
import { until } from '../process/program.ts';
import { consoleTest, PASSWORD, signIn } from './harness.ts';

const heading = (page: Page, name: string) => page.getByRole('heading', { level: 1, name }).waitFor();
const stored = (page: Page) =>
  page.evaluate<string>('JSON.stringify([sessionStorage, localStorage, document.cookie])');
const NOTHING_STORED = '[{},{},""]';

await consoleTest(t, 'a secured node', { count: 1, isSecure: true }, async (t, rig) => {
  const setUser = (name: string, rules: string) =>
    rig.nodes.redis('ACL', 'SETUSER', name, ...rules.split(' '));

  await t.test('signing in, reloading and signing out', async (t) => {
    const page = await rig.open('members', { login: false });
    await heading(page, 'Sign in');
    await signIn(page, '', '');
    await page.getByRole('alert').getByText('Enter a password.').waitFor();
    await signIn(page, '', 'wrong');
    await page.getByRole('alert').getByText('the password is wrong').waitFor();
    t.equal(await stored(page), NOTHING_STORED);
    await rig.check(t, page, 'a refused login');
    await rig.screenshot(page, 'sign-in');

    await signIn(page, '', PASSWORD);
    await heading(page, 'Members');
    t.notMatch(page.url(), PASSWORD);
    t.equal(await page.evaluate('localStorage.length + document.cookie.length'), 0, 'only the tab keeps it');
    await page.reload();
    await heading(page, 'Members');

    await page.getByRole('button', { name: 'Sign out' }).click();
    await heading(page, 'Sign in');
    t.equal(await stored(page), NOTHING_STORED);
    await rig.closePages(t);
  });

  await t.test('a read-only user sees the cluster, and why its actions are disabled', async (t) => {
    await setUser('zoë', 'on >pä:ss %R~* +@read -@admin');
    await rig.nodes.redis('SET', 'greeting', 'hello');
    const page = await rig.open('members', { login: { user: 'zoë', password: 'pä:ss' } });
    t.matchStrict(await page.getByRole('banner').innerText(), /zoë/);
    await page.getByRole('rowheader', { name: /^n1/ }).first().waitFor();
    await page.getByRole('link', { name: 'Keys', exact: true }).click();
    await page.getByRole('link', { name: 'greeting' }).first().click();
    const remove = page.getByRole('button', { name: 'Delete' });
    t.ok(await remove.isDisabled());
    t.matchStrict(await remove.getAttribute('title'), /zoë may not delete keys.*permission del/);
    await remove.press('Enter');
    t.equal(await page.getByRole('dialog').count(), 0);
    await rig.screenshot(page, 'read-only');

    await setUser('zoë', 'resetpass >another');
    await page.getByRole('alert').getByText('Your login is no longer valid').waitFor();
    t.equal(await stored(page), NOTHING_STORED, 'a changed password ends the session');
    await rig.closePages(t);
  });

  await t.test(
    'a user without the status permission starts at Keys, and follows changes of its rules',
    async (t) => {
      await setUser('app', 'on >secret ~app:* +get +set +scan');
      await rig.nodes.redis('SET', 'app:1', 'one');
      const page = await rig.open('', { login: { user: 'app', password: 'secret' } });
      await heading(page, 'Keys');
      await page.getByText('app:1').first().waitFor();
      await page.getByRole('link', { name: 'Overview' }).click();
      const denial = page.getByText('that needs the permission quoral|status');
      await denial.waitFor();
      await rig.check(t, page, 'not permitted');
      await rig.screenshot(page, 'not-permitted');

      await setUser('app', '+quoral|status');
      await until('the view is shown', async () => (await denial.count()) === 0);
      await setUser('app', 'off');
      await heading(page, 'Sign in');
    },
  );
});
