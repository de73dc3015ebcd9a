/** What the errors and cursors of a scan reveal of the keys that its caller may not read. */

import t from 'tap';
import { latin1, latin1Bytes, toBytes } from '../../../src/base/bytes.ts';
import { storedKey } from '../../../src/base/databases.ts';
import type { ScanPageRequest } from '../../../src/features/listing/ranges/by-slot/scan-page.ts';
import type { ServiceSession } from '../../../src/service/session.ts';
import { listingOf } from '../../support/sessions.ts';
import { AccessRig } from './rig.ts';

async function rigWith(keys: readonly string[], rules: string, nodes = ['a']) {
  const rig = await AccessRig.formed({ nodes });
  await rig.cluster.until(Promise.all(keys.map((key) => rig.root().write(toBytes(key), toBytes('value')))));
  await rig.setUser('app', `on nopass +@all ${rules}`);
  return rig;
}

/** The keys and the cursor of each page. */
async function pagesOf(rig: AccessRig, session: ServiceSession, request: Partial<ScanPageRequest> = {}) {
  const pages = [];
  let { cursor } = request;
  do {
    const page = await rig.cluster.until(
      listingOf(session).scan({ prefix: toBytes(''), limit: 1, values: false, r: 0, ...request, cursor }),
    );
    cursor = page.cursor;
    pages.push({ keys: page.entries.map(({ key }) => latin1(key)), cursor: cursor && latin1(cursor) });
  } while (cursor !== undefined);
  return pages;
}

t.test('the pages of a prefix scan do not tell whether a hidden key has the prefix', async (t) => {
  const rig = await rigWith(['token:7a', 'token:9b', 'shop:1', 'shop:2', 'sale'], '~shop:* ~s?le');
  const session = await rig.logIn('app', '');
  const scan = (prefix: string) => pagesOf(rig, session, { prefix: toBytes(prefix) });
  t.strictSame(await scan('token:7'), await scan('token:8'));
  const keys = async (prefix: string) => (await scan(prefix)).flatMap((page) => page.keys).sort();
  t.strictSame(
    [await keys('s'), await keys('sh'), await keys('shop:'), await keys('shop:2')],
    [['sale', 'shop:1', 'shop:2'], ['shop:1', 'shop:2'], ['shop:1', 'shop:2'], ['shop:2']],
  );
});

t.test('a scan of all databases reveals no hidden key to a user who may not select them', async (t) => {
  const rig = await rigWith(['token:1'], '~* -select');
  const hidden = ['token:7a', 'token:7b', 'token:7c'].map((key) => storedKey(1, toBytes(key)));
  await rig.cluster.until(Promise.all(hidden.map((key) => rig.root().write(key, toBytes('value')))));
  const session = await rig.logIn('app', '');
  const scan = (prefix: string) => pagesOf(rig, session, { prefix: toBytes(prefix), inAnyDatabase: true });
  t.strictSame(await scan('token:7'), await scan('token:8'));
  t.strictSame(
    (await scan('token:')).flatMap((page) => page.keys),
    ['token:1'],
  );
});

t.test('a corrupt key fails only the scans that may list it', async (t) => {
  const rig = await rigWith(['token:7a', 'shop:1'], '~shop:*', ['a', 'b', 'c']);
  const { cluster } = rig;
  const session = await rig.logIn('app', '', 'c');
  // The test cluster's status requests do not log in.
  rig.passwords.length = 0;
  await cluster.run(3000);
  for (const name of ['a', 'b']) {
    cluster.crash(name);
    cluster.disk(name).corrupt(cluster.engineKey('token:7a'), 18);
  }
  for (const name of ['a', 'b']) await cluster.until(cluster.start(name));
  await cluster.linked();
  t.strictSame(await pagesOf(rig, session, { limit: 100 }), [{ keys: ['shop:1'], cursor: undefined }]);
  await t.rejects(pagesOf(rig, rig.root('c'), { limit: 100 }), /cannot scan past .*token:7a/);
});

t.test('a scan in key order hides the keys that its user has lost meanwhile', async (t) => {
  const rig = await rigWith(['shop:1', 'shop:2', 'shop:3-hidden', 'shop:4'], '~shop:*');
  const [session, prefix] = [await rig.logIn('app', ''), toBytes('shop:')];
  const [first] = await pagesOf(rig, session, { prefix });
  t.strictSame(first!.keys, ['shop:1']);
  await rig.setUser('app', 'resetkeys ~shop:?');
  const pages = await pagesOf(rig, session, { prefix, cursor: latin1Bytes(first!.cursor!) });
  t.strictSame(pages.flatMap(({ keys }) => keys).sort(), ['shop:2', 'shop:4']);
  t.notOk(JSON.stringify(pages).includes('hidden'));
});
