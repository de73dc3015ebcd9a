/** A page of SCAN ends soon, however few keys there are among what was deleted, and every key still comes. */
import t from 'tap';
import type { Slot } from '../../../src/ring/slot.ts';
import { Rig } from './rig.ts';

const SLOTS = 4096;
/** Each page covers so many slots. */
const SLOTS_PER_PAGE = 16;
const PAGES_MAX = 8;

const SLOT_LEFT = 3000;

/** A database in which all was deleted but, perhaps, one key in one slot. Counts the pages that are read of it. */
function emptied(left?: string) {
  const rig = new Rig();
  const read = { pages: 0 };
  rig.scan = async ({ cursor }) => {
    read.pages++;
    const slot = cursor === undefined ? 0 : (cursor[0]! << 8) | cursor[1]!;
    const next = slot + SLOTS_PER_PAGE;
    const after = next < SLOTS ? Uint8Array.of(next >>> 8, next & 255) : undefined;
    const isIn = left !== undefined && slot <= SLOT_LEFT && SLOT_LEFT < next;
    const entries = isIn
      ? [{ key: Buffer.from(left), expiryMs: 0, type: 'string' as const, value: new Uint8Array(0) }]
      : [];
    return { entries, unreadable: [], cursor: after };
  };
  rig.countKeys = async () => ({
    keys: left === undefined ? 0 : 1,
    expiring: 0,
    slots: () => (left === undefined ? [] : [SLOT_LEFT as Slot]),
  });
  return { client: rig.connect(), read };
}

t.test('SCAN over an emptied database returns intermediate cursors', async (t) => {
  const { client, read } = emptied();
  let cursor = '0';
  let calls = 0;
  do {
    const before = read.pages;
    const reply = await client.line(`SCAN ${cursor} COUNT 10`);
    t.ok(read.pages - before <= PAGES_MAX, `${read.pages - before} pages`);
    cursor = /^\*2\r\n\$\d+\r\n(\d+)\r\n\*0\r\n$/.exec(reply)![1]!;
    calls++;
  } while (cursor !== '0');
  t.equal(read.pages, SLOTS / SLOTS_PER_PAGE);
  t.equal(calls, Math.ceil(read.pages / PAGES_MAX));
});

t.test(
  'RANDOMKEY finds the last key, or that there is none, without reading all that was deleted',
  async (t) => {
    for (const left of [undefined, 'left']) {
      const { client, read } = emptied(left);
      t.equal(await client.line('RANDOMKEY'), left === undefined ? '$-1\r\n' : '$4\r\nleft\r\n');
      t.ok(read.pages <= PAGES_MAX + 1, `${read.pages} pages`);
    }
  },
);
