/** The Operations view in a browser: each operation through its plan, on a cluster with logins. */
import t from 'tap';
import type { OverviewCluster } from '../../src/base/overview.ts';
import { until } from '../process/program.ts';
import { consoleTest } from './harness.ts';

await consoleTest(t, 'the Operations view', { count: 5, isSecure: true }, async (t, rig) => {
  const { nodes } = rig;
  const cluster = async () => (await (await nodes.fetch('/v1/cluster')).json()) as OverviewCluster;
  rig.allowErrors(/status of 400 .*\/v1\/cluster\/changes\?plan$/);
  const page = await rig.open('operations');
  const dialog = page.getByRole('dialog');
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  /** The requests that change something. */
  const sent: unknown[] = [];
  page.on('request', (request) => {
    if (request.method() === 'POST' && !request.url().endsWith('?plan'))
      sent.push(request.postDataJSON() ?? 'repair');
  });
  // On a loaded machine a member may be suspected for a moment, which makes a plan stale.
  const confirm = (name: string) =>
    until(`${name} closes the dialog`, async () => {
      await button(name).click();
      await dialog.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
      return (await dialog.count()) === 0;
    });
  const cancel = () => confirm('Cancel');
  const ask = async (label: string, name: string, action: string) => {
    await page.getByLabel(label).selectOption(name);
    await button(action).click();
  };

  await t.test('cancelling a dialog changes nothing', async (t) => {
    const { epoch } = await cluster();
    await ask('Running member', 'n1', 'Decommission…');
    await dialog.getByRole('row', { name: /^n1 leaves [\d.]+ % 0\.0 %/ }).waitFor();
    await dialog.getByText('This console is served by n1, and will go away with it.').waitFor();
    await rig.check(t, page, 'a plan');
    await rig.screenshot(page, 'operations-leave');
    await cancel();
    await button('Pause…').click();
    await dialog.getByText('no data to move').waitFor();
    await page.keyboard.press('Escape');
    await dialog.waitFor({ state: 'detached' });
    await button('Repair…').click();
    await cancel();
    t.strictSame([sent, (await cluster()).epoch], [[], epoch]);
  });

  await t.test(
    'a double click pauses once, and a paused change can be throttled, aborted and resumed',
    async (t) => {
      await button('Pause…').click();
      await button('Pause rebalancing').dblclick();
      await button('Resume…').waitFor();
      t.equal((await cluster()).isPaused, true);

      await page.getByLabel('Rate limit').fill('fast');
      await page.keyboard.press('Enter');
      await page.getByText('Enter bytes per second').waitFor();
      await page.getByLabel('Rate limit').fill('2MiB/s');
      await page.keyboard.press('Enter');
      await confirm('Limit copying to 2.0 MiB/s');
      await ask('Running member', 'n5', 'Decommission…');
      await confirm('Decommission n5');
      await page.getByRole('region', { name: 'Background work' }).getByText('n5 is leaving').waitFor();
      await rig.screenshot(page, 'operations-paused');
      await button('Abort…').click();
      await confirm('Abort unfinished changes');
      await button('Remove limit…').click();
      await confirm('Remove the rate limit');
      await button('Resume…').click();
      await confirm('Resume rebalancing');
      await button('Pause…').waitFor();
      t.strictSame(sent.splice(0), [
        { change: 'pause' },
        { change: 'throttle', bytesPerSecond: 2 * 2 ** 20 },
        { change: 'leave', name: 'n5' },
        { change: 'abort' },
        { change: 'throttle' },
        { change: 'resume' },
      ]);
      await nodes.settle();
    },
  );

  await t.test('a repair shows its result, and links to the other consoles', async (t) => {
    await button('Repair…').click();
    await button('Repair n1').dblclick();
    const card = page.getByRole('region', { name: 'Repair' });
    await card.getByText(/repaired: [\d,]+ slots compared|The repair has ended/).waitFor();
    t.strictSame(sent.splice(0), ['repair']);
    t.equal(await dialog.count(), 0, 'the second click opens nothing behind the dialog');
    t.equal(
      new URL((await card.getByRole('link', { name: 'n2' }).getAttribute('href'))!, page.url()).href,
      `${nodes.url('n2')}/#/operations`,
    );
    await rig.screenshot(page, 'operations-repaired');
  });

  await t.test('a user without the permissions sees why the actions are disabled', async (t) => {
    await nodes.redis('ACL', 'SETUSER', 'ann', 'on', '>the-password-of-ann', '+@read', '~*');
    const login = { user: 'ann', password: 'the-password-of-ann' };
    const authorization = `Basic ${btoa(`${login.user}:${login.password}`)}`;
    await until(
      'ann can log in',
      async () => (await nodes.fetch('/v1/whoami', { headers: { authorization } })).ok,
    );
    const other = await rig.open('operations', { login });
    await other.getByText(/may not change the cluster.*may not run a repair/).waitFor();
    t.equal(await other.getByRole('main').getByRole('button', { disabled: true }).count(), 6);
    await rig.check(t, other, 'not permitted');
    await rig.screenshot(other, 'operations-denied');
    await other.context().close();
  });

  const stop = async (name: string) => {
    await nodes.cluster.node(name).end('SIGTERM');
    // The node plans a removal only once its failure detector agrees.
    await nodes.change({ change: 'remove', name, acceptLoss: true }, '?plan');
  };

  await t.test('a removal that may lose writes is refused, until the loss is accepted by name', async (t) => {
    await stop('n4');
    await stop('n5');
    await ask('Dead member', 'n5', 'Remove…');
    await dialog.getByText(/Removing n5 may lose recent writes to \d+ of 4096 slots/).waitFor();
    t.strictSame(
      [await dialog.getByRole('checkbox').isChecked(), await button('Remove n5').isDisabled()],
      [false, true],
    );
    await dialog.getByRole('checkbox').check();
    await dialog.getByRole('row', { name: /^n5 leaves/ }).waitFor();
    await dialog.getByLabel('Type n5').fill('n4');
    await page.keyboard.press('Enter');
    t.strictSame([await button('Remove n5 and accept the loss').isDisabled(), sent], [true, []]);
    await rig.check(t, page, 'accepting a loss');
    await rig.screenshot(page, 'operations-loss');
    await dialog.getByLabel('Type n5').fill('n5');
    await button('Remove n5 and accept the loss').click({ trial: true });
    await cancel();
  });

  await t.test(
    'a dead member is removed through its plan, which is shown again if it is stale',
    async (t) => {
      await nodes.cluster.restart('n4');
      await nodes.settle();
      await ask('Dead member', 'n5', 'Remove…');
      await dialog.getByText(/[\d,]+ slot replicas to copy/).waitFor();
      t.equal(await dialog.getByRole('checkbox').count(), 0);
      await nodes.change({ change: 'throttle', bytesPerSecond: 1e9 });
      await button('Remove n5').dblclick({ delay: 100 });
      await dialog.getByText('The cluster changed after the plan was made').waitFor();
      await dialog.getByRole('row', { name: /^n5 leaves/ }).waitFor();
      t.strictSame(sent, []);
      await rig.screenshot(page, 'operations-stale');
      await confirm('Remove n5');
      t.strictSame(sent.splice(0), [{ change: 'remove', name: 'n5' }]);
      await until('n5 is gone', async () => (await cluster()).members.length === 4);
    },
  );

  await t.test("a refusal shows the node's reason", async (t) => {
    await nodes.settle();
    await nodes.change({ change: 'pause' });
    await nodes.change({ change: 'leave', name: 'n4' });
    await ask('Running member', 'n3', 'Decommission…');
    await dialog.getByText('Only 2 members would store data, too few for 3 replicas').waitFor();
    t.ok(await button('Decommission n3').isDisabled());
    await rig.screenshot(page, 'operations-refused');
  });
});
