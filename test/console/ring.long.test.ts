/** The Ring view in a browser: key lookup, inspecting slots, and a join from start to end. */
import type { Page } from 'playwright-core';
import t from 'tap';
import type { Overview } from '../../src/base/overview.ts';
import type { SlotMap } from '../../src/base/slot-map.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { buildRing } from '../../src/ring/ring.ts';
import { ALL_SLOTS } from '../../src/ring/slot.ts';
import { until } from '../process/program.ts';
import { consoleTest } from './harness.ts';
import { fakeOverview, largeOverview } from './large-overview.ts';

const detailsOf = (page: Page) => page.getByRole('region', { name: 'Inspected slot' });
const slotShown = (page: Page, slot: number) =>
  detailsOf(page)
    .getByRole('heading', { name: new RegExp(`^Slot ${slot}\\b`) })
    .waitFor();
const legendEntry = (page: Page, name: RegExp) =>
  page.getByRole('list', { name: /^Legend/ }).getByRole('button', { name });

/** How many of the map's cells are painted at full strength. */
const litCells = (page: Page) =>
  page.evaluate<number>(`{
    const canvas = document.querySelector('.slot-map canvas');
    const { data, width } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    const centre = (index) => Math.floor(((index + 0.5) * width) / 64);
    const alphaOf = (_, slot) => data[4 * (centre(slot >> 6) * width + centre(slot & 63)) + 3];
    Array.from({ length: 4096 }, alphaOf).filter((alpha) => alpha > 128).length;
  }`);

await consoleTest(t, 'the Ring view', {}, async (t, rig) => {
  const { nodes } = rig;
  const json = async <T>(path: string) => (await (await nodes.fetch(path)).json()) as T;
  const page = await rig.open('ring');
  const work = page.getByRole('region', { name: 'Background work' });
  const shares = page.getByRole('region', { name: 'Shares' });

  await t.test('a join shows its progress, and the slots that move', async (t) => {
    await work.getByText('No rebalance').waitFor();
    for (let i = 0; i < 8; i++) await nodes.redis('SET', `key:${i}`, 'x'.repeat(200_000));
    await nodes.change({ change: 'pause' });
    await nodes.add('n4');
    await work.getByText('n4 is joining with weight 1').waitFor();
    await work.getByText(/^0 of 16 parts moved, [\d,]+ slots.* to copy$/).waitFor();
    await work.getByText('Paused').waitFor();
    await page.getByRole('tab', { name: 'Movement' }).click();
    await legendEntry(page, /^Waiting to move [1-9]/).waitFor();
    await rig.check(t, page, 'a paused join');

    await nodes.change({ change: 'throttle', bytesPerSecond: 1000 });
    await nodes.change({ change: 'resume' });
    await work.getByText('Limited to 1000 B/s').waitFor();
    await legendEntry(page, /^Copying [1-9]/).waitFor();
    await rig.screenshot(page, 'ring-joining');

    await nodes.change({ change: 'throttle' });
    await nodes.settle();
    await work.getByText('No rebalance').waitFor();
    await legendEntry(page, /^Not moving 4,096/).waitFor();
    await shares.getByRole('button', { name: /^n4 [\d,]+ slots 2\d\.\d %/ }).waitFor();
  });

  await t.test('a typed key shows its slot and replicas, and marks the slot', async (t) => {
    await page.getByRole('tab', { name: 'Owner' }).click();
    for (const key of ['..', '<img src=x>/é?#+', 'user:42']) {
      const query = new URLSearchParams({ keyBase64: Buffer.from(key).toString('base64') });
      const { slot, owners } = await json<{ slot: number; owners: { name: string }[] }>(
        `/v1/owners/?${query}`,
      );
      await page.getByLabel('Find a key').fill(key);
      await slotShown(page, slot);
      const replicas = await detailsOf(page).getByRole('listitem').allTextContents();
      t.strictSame(
        replicas.map((text) => text.slice(0, 2)),
        owners.map(({ name }) => name),
        key,
      );
      const [map, mark] = [
        await page.getByRole('application').boundingBox(),
        await page.locator('.slot-map-mark').boundingBox(),
      ];
      const cell = (axis: 'x' | 'y') =>
        Math.floor(((mark![axis] + mark!.width / 2 - map![axis]) * 64) / map!.width);
      t.equal(cell('y') * 64 + cell('x'), slot);
    }
    await detailsOf(page).getByText('Up', { exact: true }).nth(2).waitFor();
    await rig.screenshot(page, 'ring-key');
    await page.getByLabel('Find a key').fill('x'.repeat(9000));
    await page.getByText('A key must be 1 to 8192 bytes long').waitFor();
    await page.getByLabel('Find a key').fill('');
    await detailsOf(page).getByText('Point at a slot').waitFor();
  });

  await t.test('the pointer and the keyboard inspect slots', async (t) => {
    const map = page.getByRole('application');
    await map.hover({ position: { x: 2, y: (await map.boundingBox())!.height - 2 } });
    await slotShown(page, 4032);
    for (const key of ['ArrowUp', 'ArrowUp', 'End', 'ArrowLeft']) await map.press(key);
    await slotShown(page, 3966);
    await page
      .getByRole('log')
      .getByText(/^Slot 3966 on n\d, n\d, n\d\./)
      .waitFor({ state: 'attached' });
    t.equal(await detailsOf(page).getByRole('listitem').count(), 3);
  });

  await t.test("a member's slots are highlighted, and listed in the table", async (t) => {
    const slots = await json<{ slot: number; owners: string[] }[]>('/v1/slots');
    const ofN4 = slots.filter(({ owners }) => owners.includes('n4'));
    await shares.getByRole('button', { name: /^n4/ }).click();
    await until('the slots of n4 are lit', async () => (await litCells(page)) === ofN4.length);
    await rig.screenshot(page, 'ring-member');

    await page.getByRole('tab', { name: 'Divergence' }).click();
    await page.getByText('n1 knows this only for the slots that it stores').waitFor();
    await rig.screenshot(page, 'ring-divergence');
    await legendEntry(page, /^Not stored on n1/).click();
    await page.getByRole('button', { name: 'Show as table' }).click();
    const table = page.getByRole('table', { name: 'Slots' });
    await table.waitFor();
    const { slot, owners } = ofN4.find(({ owners }) => !owners.includes('n1'))!;
    const previous = page.getByRole('button', { name: 'Previous' });
    while (await previous.isEnabled()) await previous.click();
    t.strictSame(await table.getByRole('row').nth(1).locator('th, td').allTextContents(), [
      String(slot),
      owners.join(', '),
      'Not stored here',
      'Not moving',
    ]);
    await rig.check(t, page, 'the table');
    await rig.screenshot(page, 'ring-table');
    await page.getByRole('button', { name: 'Show as map' }).click();
  });

  await t.test('a dead replica shows at its key, with the hints that wait for it', async (t) => {
    const { owners } = await json<{ owners: { name: string }[] }>('/v1/owners/user:42');
    const { name } = owners.find((owner) => owner.name !== 'n1')!;
    await page.getByLabel('Find a key').fill('user:42');
    await nodes.cluster.kill(name);
    await detailsOf(page).getByRole('listitem').filter({ hasText: name }).getByText('Down').waitFor();
    await nodes.redis('SET', 'user:42', 'x');
    await work.getByRole('progressbar', { name: `Hints for ${name}` }).waitFor();
    t.matchStrict(await work.innerText(), new RegExp(`kept until ${name} can take them`));
    await rig.screenshot(page, 'ring-down');
  });

  await t.test('100 members stay usable, and an unchanged slot map is loaded once', async (t) => {
    const large = largeOverview(await json<Overview>('/v1/overview'));
    const ring = buildRing(
      large.members.map(({ name }) => ({ name, weight: 1, zone: '' })),
      3,
      await loadKeyHasher(),
    );
    const owners = ALL_SLOTS.map((slot) => ring.owners(slot));
    const own = ALL_SLOTS.filter((slot) => owners[slot]!.includes(0));
    const states = {
      in_sync: own.slice(30),
      divergent: own.slice(0, 10),
      unbuilt: own.slice(10, 20),
      unsynced: own.slice(20, 30),
    };
    const map: SlotMap = {
      node: 'n1',
      epoch: 1,
      members: large.members.map(({ name }) => name),
      owners,
      states,
      moves: [],
    };
    const members = large.members.map((member) => ({ ...member, weight: 1, live: true, slots: 123 }));
    await fakeOverview(page, { ...large, cluster: { ...large.cluster, members } });
    await page.goto('about:blank');
    let loads = 0;
    await page.route('**/v1/slots?compact', (route) => {
      loads++;
      return route.fulfill({ json: map });
    });
    await page.goto(`${nodes.url('n1')}/#/ring`);
    await page.getByText('Some colours are similar').waitFor();
    t.equal(await shares.getByRole('button').count(), 100);
    await rig.screenshot(page, 'ring-100');
    await shares.getByRole('button', { name: /^n99 is leaving/ }).click();
    const count = owners.filter((each) => each.includes(98)).length;
    await until('the slots of n99 are lit', async () => (await litCells(page)) === count);
    await rig.screenshot(page, 'ring-100-member');
    // The page checks its session as often as its slot map.
    for (let i = 0; i < 2; i++) await page.waitForResponse('**/v1/whoami');
    t.equal(loads, 1);
  });
});
