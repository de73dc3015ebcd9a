/** The node that serves the console dies, or loses its quorum. */
import t from 'tap';
import { until } from '../process/program.ts';
import { consoleTest, PASSWORD, signIn } from './harness.ts';
import { KeysPage, put } from './keys-page.ts';

await consoleTest(t, 'the page says so, recovers, and offers the other members', {}, async (t, rig) => {
  const { nodes } = rig;
  const page = await rig.open('members');
  const hasMembers = `performance.getEntriesByType('resource').some(({ name }) => name.endsWith('/v1/cluster'))`;
  await until('the page knows the members', () => page.evaluate<boolean>(hasMembers));
  const notice = page.getByRole('alert').filter({ hasText: 'n1, which serves this page, is not responding' });

  await nodes.cluster.kill('n1');
  await notice.waitFor();
  const links = await notice.getByRole('link').all();
  t.strictSame(
    await Promise.all(links.map((link) => link.getAttribute('href'))),
    ['n2', 'n3'].map((name) => `${nodes.url(name)}/#/members`),
  );
  await rig.check(t, page, 'the node is down');
  await rig.screenshot(page, 'outage');

  await nodes.cluster.restart('n1');
  await page.getByRole('log').getByText('n1 is responding again.').first().waitFor();
  t.equal(await notice.count(), 0);

  // A frozen node accepts connections, but never responds.
  nodes.cluster.node('n1').signal('SIGSTOP');
  await notice.getByRole('link', { name: 'n2' }).click();
  await page.getByText('As seen by n2').waitFor();
  t.equal(await page.getByRole('heading', { level: 1 }).innerText(), 'Members');
});

await consoleTest(t, 'an operator gets through an outage', { count: 4, isSecure: true }, async (t, rig) => {
  const { nodes } = rig;
  await nodes.redis('ACL', 'SETUSER', 'ann', 'on', '>ann-secret', '+@all', '~*');
  for (const key of ['c', 'a', 'd', 'b']) await put(rig, key, 'v');
  const page = await rig.open('overview', { login: { user: 'ann', password: 'ann-secret' } });
  const keys = new KeysPage(page);

  await nodes.change({ change: 'pause' });
  await nodes.change({ change: 'weight', name: 'n2', weight: 2 });
  await nodes.cluster.kill('n4');
  await keys.link('If it is lost, remove it in Operations').waitFor();
  await rig.check(t, page, 'advice');
  await rig.screenshot(page, 'advice');
  await keys.link('Resume in Operations').click();
  await keys.button('Resume…').waitFor();

  await nodes.cluster.kill('n3');
  await nodes.cluster.kill('n2');
  // A restart also drops what the node knows of its users.
  await nodes.cluster.kill('n1');
  await nodes.cluster.restart('n1');
  await page.reload();
  await keys.shows('Waiting for this node');
  await rig.check(t, page, 'no login can be checked');
  await rig.screenshot(page, 'no-login');
  await keys.button('Sign out').click();
  await signIn(page, '', PASSWORD);
  await keys.link('Overview').click();
  await keys.shows('bring back at least 2 of n2, n3, n4');
  await rig.screenshot(page, 'no-quorum');

  await keys.link('Keys').click();
  await keys.shows('Could not list the keys');
  await Promise.all(['n2', 'n3'].map((name) => nodes.cluster.restart(name)));
  await keys.button('Ascending').waitFor();
  await keys.link('d').waitFor();
  t.strictSame(await keys.listed(), ['a', 'b', 'c', 'd']);
});
