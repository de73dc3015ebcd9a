/** The access rules for keys whose bytes look like those of another database or of the system keyspace. */
import t from 'tap';
import { storedKey } from '../../../src/base/databases.ts';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { SecuredRig } from './secured-rig.ts';

const inDatabase1 = (key: string): Uint8Array => storedKey(1, Buffer.from(key));
const KEY = inDatabase1('shop:1');
const GET = "return redis.call('GET', ARGV[1])";

const rig = await SecuredRig.formed();
await rig.admin.run('SET', KEY, 'v');
const value = await rig.admin.run('GET', KEY);

t.test('in database 0, a pattern matches the user key of a stored key', async (t) => {
  const client = await rig.user('shop', '%R~shop:* +@all');
  t.equal(await client.run('GET', KEY), value);
  t.equal(await client.run('EVAL', GET, '0', KEY), value);
  t.equal(await rig.admin.run('ACL', 'DRYRUN', 'shop', 'GET', KEY), '+OK');
  t.matchStrict(await client.run('GET', inDatabase1('other')), /^-NOPERM/);
  t.matchStrict(await client.run('SET', KEY, 'w'), /^-NOPERM/);
});

t.test('in another database, the same bytes are a user key', async (t) => {
  const client = await rig.user('shop', '%R~shop:* +@all');
  t.matchStrict(
    await client.run('EVAL', `redis.call('SELECT', 2) ${GET}`, '0', KEY),
    /No permissions to access a key/,
  );
  await client.lines('MULTI', 'SELECT 2');
  await client.run('GET', KEY);
  t.matchStrict(await client.run('EXEC'), /NOPERM/);
  t.matchStrict(await client.run('GET', KEY), /^-NOPERM/);
});

t.test('without SELECT, a command with a key of another database is refused as a whole', async (t) => {
  const client = await rig.user('local', '~* +@all -select');
  t.matchStrict(await client.run('MSET', 'first', '1', KEY, '2'), /^-NOPERM .*'select'/);
  t.equal(await client.run('EXISTS', 'first'), ':0');
});

t.test('the system keyspace is reserved in database 0, and cannot be reached from another', async (t) => {
  const client = await rig.user('all', '~* +@all');
  t.matchStrict(await client.run('GET', USERS_KEY), /system keyspace/);
  await client.run('SELECT', '1');
  t.equal(await client.run('SETNX', USERS_KEY, 'v'), ':1');
  t.matchStrict(await client.run('MOVE', USERS_KEY, '0'), /system keyspace/);
  t.matchStrict(await client.run('COPY', USERS_KEY, USERS_KEY, 'DB', '0', 'REPLACE'), /system keyspace/);
});
