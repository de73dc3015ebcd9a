/** Reading the status of another node, and the counters in it. */
import { setFlagsFromString } from 'node:v8';
import t from 'tap';
import { newCounters } from '../../src/base/counters.ts';
import { readStatus } from '../../src/base/node-status.ts';
import { Overviews } from '../../src/service/cluster/overviews.ts';
import type { Body } from '../../src/wire/body.ts';
import { HttpRig } from '../gateway/http/rig.ts';

/** Replaces every value at one depth, and every leaf above it. */
function corrupt(value: unknown, depth: number, junk: unknown): unknown {
  if (depth === 0 || typeof value !== 'object' || value === null) return junk;
  if (Array.isArray(value)) return value.map((item) => corrupt(item, depth - 1, junk));
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, corrupt(field, depth - 1, junk)]),
  );
}

t.test('a valid status keeps its fields and their order, including those of a later release', async (t) => {
  const rig = await HttpRig.formed();
  const status = { later: [null, { a: 1 }], ...(await rig.ask('GET /v1/status')).json(), constructor: 1 };
  t.equal(JSON.stringify(readStatus(status)), JSON.stringify(status));
});

t.test('a malformed field or list element counts as missing', async (t) => {
  const status = { epoch: '3', health: Number.NaN, disk: null, tls: [], nonVoting: [1], move: null };
  t.strictSame(readStatus(status), { move: null });
  t.strictSame(readStatus({ members: [null, { name: 'a', goal: 1 }] }), { members: [{ name: 'a' }] });
});

t.test('a node serves the overview although a peer sends malformed statuses', async (t) => {
  const rig = await HttpRig.formed();
  const { extendedStatus } = Overviews.prototype;
  t.teardown(() => {
    Overviews.prototype.extendedStatus = extendedStatus;
  });
  for (const junk of [null, 'x', [null], { toString: 1 }]) {
    for (const depth of [1, 2, 3, 4]) {
      let replies = 0;
      Overviews.prototype.extendedStatus = function (request) {
        const status = extendedStatus.call(this, request);
        if (status.name !== 'b') return status;
        replies++;
        return { ...(corrupt(status, depth, junk) as Body), name: 'b', state: 'syncing' };
      };
      // After this pause the node waits for new statuses.
      await rig.cluster.run(6000);
      const responses = [await rig.ask('GET /v1/overview'), await rig.ask('GET /v1/overview/links')];
      t.strictSame(
        [replies, ...responses.map(({ status }) => status)],
        [1, 200, 200],
        `${JSON.stringify(junk)} at depth ${depth}`,
      );
    }
  }
});

t.test('the counters of a large table are plain fields', async (t) => {
  setFlagsFromString('--allow-natives-syntax');
  const isFast = new Function('object', 'return %HasFastProperties(object)');
  const table: Record<string, null> = {};
  for (let i = 0; i < 60; i++) table[`counter${i}`] = null;
  t.strictSame([isFast(table), isFast(newCounters(table))], [false, true]);
});
