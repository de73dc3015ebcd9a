/** Requests commit the expiry of the fields that they meet. Each test ends before the sweep could. */

import t from 'tap';
import { latin1, toBytes } from '../../../src/base/bytes.ts';
import { isCollection } from '../../../src/collections/collection.ts';
import { ABSENT } from '../../../src/ops/key-view.ts';
import { isAbove } from '../../../src/version/version.ts';
import { exchange, invalidation, tracking } from '../../features/notify/tracking/rig.ts';
import { listingOf } from '../../support/sessions.ts';
import { sessionAt, WatchRecorder } from '../../support/watch-recorder.ts';
import { expiryRig, names, timed } from './rig.ts';

const { cluster, run, send, stored, events, batches } = await expiryRig();
await cluster.run(3000);

async function lapse(...lines: string[]): Promise<void> {
  await run('a', ...lines);
  await events(60);
}

/** Each key, with its number of fields if the scan has values. */
async function scanned(r: number, values: boolean): Promise<Map<string, number>> {
  const request = { cursor: undefined, prefix: toBytes(''), limit: 100, r, values };
  const { entries } = await cluster.until(listingOf(sessionAt(cluster, 'a')).scan(request));
  return new Map(entries.map(({ key, value }) => [latin1(key), isCollection(value) ? value.size : 0]));
}

for (const count of [1, 100])
  for (const [command, reply, own] of [
    ['HLEN KEY', /^:1$/, []],
    ['HINCRBY KEY f0 5', /^:5$/, ['hincrby']],
    ['HINCRBY KEY kept 1', /^-ERR/, []],
    ['HPERSIST KEY FIELDS 1 f0', /:-2/, []],
  ] as const)
    t.test(`${command} first commits the expiry of ${count} fields, with one event`, async (t) => {
      const key = `${command.replaceAll(' ', '')}${count}`;
      await lapse(`HSET ${key} kept v`, timed(key, 50, count));
      t.matchStrict((await run('b', command.replace('KEY', key)))[0], reply);
      t.strictSame(
        await events(),
        ['hexpired', ...own].map((event) => `${event} ${key}`),
      );
      t.equal(Number.parseInt(stored('c', key), 10), 1 + own.length);
      await run('a', `DEL ${key}`);
    });

t.test('concurrent readers on all nodes cause one expiry, and the last field deletes the key', async (t) => {
  await lapse(timed('shared', 50, 100));
  const replies = await cluster.until(Promise.all([...'abcabc'].map((node) => send(node, 'EXISTS shared'))));
  t.strictSame(new Set(replies.flat()), new Set([':0']));
  t.strictSame(await events(), ['hexpired shared', 'del shared']);
});

t.test('reads write nothing for later deadlines or hidden fields', async (t) => {
  await lapse(timed('calm', 1e6, 1, 'later'), timed('calm', 50, 200));
  await run('a', 'HLEN calm');
  const [before, state] = [batches(), stored('a', 'calm')];
  t.matchStrict(state, /^1\+1\d\d$/);
  t.strictSame(await run('a', 'HLEN calm', 'HDEL calm none'), [':1', ':0']);
  t.strictSame([batches() - before, stored('a', 'calm')], [1, state]);
  await run('a', 'DEL calm');
});

t.test('a listing omits a hash whose fields have all lapsed', async (t) => {
  await lapse(timed('listed', 50));
  t.strictSame(await run('b', 'KEYS listed*'), ['[]']);
  t.strictSame(await events(), ['hexpired listed', 'del listed']);
});

t.test('a scan in slot order omits it too', async (t) => {
  await lapse(timed('scanned', 50));
  t.notOk((await scanned(0, false)).has('scanned'));
});

t.test('fields that expire in every millisecond starve no request', async (t) => {
  await lapse(...names(80).map((field, i) => timed('stream', 50 + i, 1, `${field}.`)));
  t.matchStrict((await run('b', 'HLEN stream'))[0], /^:[4-7]\d$/);
  const outcome = await cluster.until(
    sessionAt(cluster, 'b').transact({
      keys: [toBytes('stream')],
      returnsVersions: true,
      run(view) {
        const { value, version } = view.read(toBytes('stream'));
        view.write(toBytes('stream'), ABSENT);
        return { size: isCollection(value) ? value.size : 0, version };
      },
    }),
  );
  await cluster.run(10);
  t.ok(outcome.isCommitted && outcome.result.size > 20);
  t.ok(
    outcome.isCommitted && isAbove(cluster.stored('b', 'stream')!.version, outcome.result.version),
    'the version that the transaction found names only that state',
  );
});

t.test('a watch reports each deadline, and none as the expiry of the key', async (t) => {
  await run('a', timed('watched', 100), timed('watched', 200, 1, 'g'));
  const recorder = new WatchRecorder(sessionAt(cluster, 'b'), 'watched');
  const seen: number[][] = [];
  recorder.accepts = (event) => {
    if (event.kind === 'state') seen.push([isCollection(event.value) ? event.value.size : 0, event.expiryMs]);
    return true;
  };
  await cluster.run(250);
  recorder.watch.close();
  t.strictSame(seen, [
    [2, 0],
    [1, 0],
    [0, 0],
  ]);
});

for (const mode of ['', 'BCAST'])
  t.test(`tracking ${mode} invalidates a hash at a field's deadline`, async (t) => {
    const [client, key] = [await tracking(cluster, mode, 'b'), `tracked${mode}`];
    await run('a', `HSET ${key} kept v`, timed(key, 300));
    await exchange(cluster, client, `HLEN ${key}`);
    t.strictSame(await exchange(cluster, client), [invalidation(key)]);
    client.close();
  });

t.test('a node with a slow clock does not return a field that another has expired', async (t) => {
  cluster.believeOwnClocks();
  await run('a', 'HSET skewed kept v', timed('skewed', 5000));
  t.strictSame(await run('a', 'HLEN skewed'), [':2']);
  cluster.skew('b', 6000);
  for (const node of 'bac') t.strictSame(await run(node, 'HLEN skewed'), [':1']);
  cluster.skew('b', 0);
});

t.test('expiry needs a majority, also for a read of one replica', async (t) => {
  await run('a', timed('two', 50), timed('one', 50));
  await run('a', 'HSET flat kept v', timed('flat', 50), 'HSET tree kept v', timed('tree', 50, 100));
  cluster.crash('c');
  await cluster.run(60);
  t.strictSame(await run('a', 'HLEN two'), [':0']);
  cluster.crash('b');
  await cluster.run(60);
  const answer = await cluster.until(cluster.client('a').get('one', { quorum: 1 }));
  t.matchStrict(answer, { kind: 'error', definite: true, message: /expired fields/ });
  const sizes = await scanned(1, true);
  t.strictSame(
    ['one', 'flat', 'tree'].map((key) => sizes.get(key)),
    [undefined, 1, 1],
    'a scan omits the due fields',
  );
  t.ok((await scanned(1, false)).has('one'), 'a minority still lists the key');
});
