/** The requests of a backup: they all go to the node that began it. */
import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import { decodeBody } from '../../src/wire/body.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

const CUT = { clusterId: 'c1', takenAtMs: 1_800_000_000_000, versionTime: 2 ** 50, pauseMs: 1.5 };
const PAGE = { records: Uint8Array.of(1), cursor: Uint8Array.of(0, 7), progress: 0.5 };
const { signal } = new AbortController();

/** A cluster whose nodes reply to `begin` with the cut, and to all else with `reply`. */
async function connected(reply: object) {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  for (const node of cluster.nodes)
    node.script = (request) => {
      request.result(decodeBody(request.frame.body)?.op === 'begin' ? { backup: 'b1', ...CUT } : reply);
      return true;
    };
  return { cluster, kv };
}

t.test('all requests of a backup go to one node, also after a lost connection', async (t) => {
  const { cluster, kv } = await connected(PAGE);
  const backup = await cluster.run(kv.beginBackup());
  const { node } = cluster.received[0]!;
  t.strictSame(backup.cut, CUT);
  t.strictSame(await cluster.run(backup.page(undefined, signal)), PAGE);
  node.drop();
  await cluster.pass(100);
  await cluster.run(backup.page(PAGE.cursor, signal));
  await cluster.run(backup.keep(signal));
  await cluster.run(backup.end(true));
  t.strictSame(
    node.received.map(({ frame }) => decodeBody(frame.body)),
    [
      { op: 'begin', anyType: true, parts: true, fieldTtls: true, fieldOrder: true },
      { op: 'page', backup: 'b1' },
      { op: 'page', cursor: PAGE.cursor, backup: 'b1' },
      { op: 'keep', backup: 'b1' },
      { op: 'end', isComplete: true, backup: 'b1' },
    ],
  );
});

t.test('a node that stalls does not make the client begin a second backup elsewhere', async (t) => {
  const { cluster, kv } = await connected(PAGE);
  for (const node of cluster.nodes) node.isPaused = true;
  const beginning = kv.beginBackup();
  await cluster.pass(3000);
  for (const node of cluster.nodes) node.resume();
  await cluster.run(beginning);
  t.equal(cluster.received.length, 1);
});

t.test('a page without a cursor is malformed, not the last one', async (t) => {
  const { cluster, kv } = await connected({ records: PAGE.records, progress: 1 });
  const backup = await cluster.run(kv.beginBackup());
  t.matchStrict(await cluster.failure<KvError>(backup.page(undefined, signal)), { code: 'PROTOCOL' });
});
