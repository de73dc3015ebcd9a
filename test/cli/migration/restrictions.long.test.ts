/** Imports and exports under the access rules of either side, and under Redis's limit on output buffers. */
import t, { type Test } from 'tap';
import { prepareSecureFiles } from '../../../cli/dev/secure-files.ts';
import { startNode } from '../../../cli/embed.ts';
import { testWith } from '../../clients/tools.ts';
import { differingKeys, dump, following, kvcli, scratchDirectory, send, startSource } from './rig.ts';

const directory = await scratchDirectory(t);
const { secret, password } = await prepareSecureFiles(directory, Date.now());
const node = await startNode({ clusterSecretFile: secret, passwordFile: password, authOptional: true });
t.teardown(() => node.close());

const AS_USER = ['--user', 'u', '--password-file', password];
const run = (...args: string[]) => kvcli(node.address, [...args, '--json']);
const user = (rules: string) => `ACL SETUSER u reset on nopass +@all ${rules}`;
const keysIn = async (address: string) => [...(await dump(address, [0, 1, 3])).contents.keys()].sort();
const listed = ({ json }: Awaited<ReturnType<typeof run>>) =>
  json()?.failures.map(({ db, key, reason }) => `${reason} ${db}/${key}`);
const apply = (address: string, ...lines: string[]) =>
  send(
    address,
    lines.map((line) => line.split(' ')),
  );
const reset = (address: string, ...lines: string[]) => apply(address, 'FLUSHALL', ...lines);

function test(name: string, body: (t: Test, redis: string, url: string) => Promise<void>): Promise<void> {
  return testWith(t, ['redis-server'], name, async (t) => {
    const redis = await startSource(t);
    await body(t, redis, `redis://u:pw@${redis}`);
  });
}

await test('an export never writes one database in the place of another', async (t, redis, url) => {
  await reset(node.address, 'SELECT 3', 'SET k new');
  await reset(redis, user('~* -select +select|0'), 'SET k old', 'SELECT 3', 'SET other 1');
  const before = await dump(redis, [0, 3]);
  for (const mode of [['--dry-run'], []])
    t.strictSame(listed(await run('export', url, '--replace', ...mode)), ['database 3/k']);
  t.strictSame(differingKeys(before, await dump(redis, [0, 3])), []);

  await apply(node.address, 'SET zero 0');
  await reset(redis, user('~* -select +select|1 +select|3'));
  t.matchStrict(String((await run('export', url, '--dry-run')).json().stopped), /refused SELECT 0/);
  for (const database of [0, 3]) t.equal((await run('export', `${url}/${database}`)).exitCode, 0);
  t.strictSame(await keysIn(redis), ['0/zero', '3/k']);
});

await test('a user that is confined to one database imports it', async (t, redis, url) => {
  await reset(node.address);
  await reset(redis, user('~* -select +select|3'), 'SELECT 3', 'SET k 3');
  t.equal((await run('import', url, '--dry-run')).exitCode, 0);
  await apply(redis, 'SET zero 0');
  t.matchStrict((await run('import', url)).notes, /refused SELECT.*redis:\/\/HOST/);
  for (const mode of [[], ['--verify']]) t.equal((await run('import', `${url}/3`, ...mode)).exitCode, 0);
  t.strictSame(await keysIn(node.address), ['3/k']);
});

await test('the dry run of an export lists the keys that the export may not write', async (t, redis, url) => {
  await reset(node.address, 'SET a 1', 'HSET h f 1', 'XADD s 1 f 1', 'XGROUP CREATE s g 0');
  for (const [rules, keys] of [
    ['~* -discard', ''],
    ['~* -@write', 'ahs'],
    ['~* -watch', 'ahs'],
    ['~* -hset', 'h'],
    ['~* -xgroup|create', 's'],
    ['%R~* ~a ~s', 'hs'],
  ] as const) {
    await reset(redis, user(rules));
    const expected = [...keys].map((key) => `target 0/${key}`);
    t.strictSame([listed(await run('export', url, '--dry-run')), await keysIn(redis)], [expected, []], rules);
    t.strictSame(listed(await run('export', url)), expected);
  }
});

await test('the dry run of an import lists the keys that the import may not write', async (t, redis) => {
  await reset(redis, 'MSET shop:a 1 other 2', 'SELECT 3', 'SET shop:b 3');
  await reset(node.address, user('~shop:* -select'));
  const outcome = await run('import', `redis://${redis}`, '--dry-run', ...AS_USER);
  t.strictSame([listed(outcome), await keysIn(node.address)], [['cluster 0/other', 'cluster 3/shop:b'], []]);
});

await test("a run fails if it may not see all of its source's keys", async (t, redis) => {
  await reset(node.address, 'MSET shop:a 1 other 2', 'SELECT 3', 'SET shop:b 3');
  await apply(node.address, user('~shop:* -select'));
  const url = `redis://${redis}`;
  for (const args of [
    ['export', url, '--dry-run', ...AS_USER],
    ['export', url, ...AS_USER],
    ['export', url, '--follow', ...AS_USER],
    ['export', url, '--verify', ...AS_USER],
    ['import', `redis://u:pw@${node.address}/0`, '--dry-run'],
  ]) {
    const { exitCode, notes } = await kvcli(node.address, args);
    t.strictSame([exitCode, await keysIn(redis)], [2, []], `${args}`);
    t.matchStrict(notes, /could omit keys: .* may not read /);
  }
  t.matchStrict((await run('import', `redis://u:pw@${node.address}`, '--dry-run')).notes, /refused SELECT/);
  const { exitCode, json } = await run('export', `${url}/0`, '--prefix', 'shop:', ...AS_USER);
  t.strictSame([exitCode, json().filtered, await keysIn(redis)], [0, false, ['0/shop:a']]);
  const compared = await kvcli(node.address, ['import', url, '--verify', ...AS_USER]);
  t.equal(compared.exitCode, 0, "the target's hidden keys are only mentioned");
  t.matchStrict(compared.text, /no differences; only the keys that the user may read/);
});

await test('a following export notices narrower rules, and keeps the copy of a hidden key', async (t, redis) => {
  const options = ['--attempts', '1', '--finish-timeout', '1ms', ...AS_USER];
  const narrowedTo = async (pattern: string) => {
    await reset(node.address, user('~*'), 'SET shop:a 1');
    await reset(redis);
    const follower = following(t, node.address, ['export', `redis://${redis}`, ...options]);
    await follower.event('ready');
    await apply(node.address, `ACL SETUSER u resetkeys ${pattern}`);
    await follower.event('gap');
    return follower.finish();
  };
  const { exitCode, json } = await narrowedTo('~shop:*');
  t.strictSame([exitCode, json().filtered], [2, true]);
  t.matchStrict(String(json().stopped), /could omit keys/);
  t.strictSame([(await narrowedTo('~other')).exitCode, await keysIn(redis)], [2, ['0/shop:a']]);
});

await test('replies shrink until they fit the limit on output buffers', async (t, redis) => {
  const limit = (size: string) =>
    send(redis, [['CONFIG', 'SET', 'client-output-buffer-limit', `normal ${size} 0 0`]]);
  const values = Array.from({ length: 30 }, (_, i) => `SETRANGE k${i} 30000 ${i}`);
  await reset(node.address);
  await reset(redis, 'SELECT 1', ...values, 'SETRANGE large 500000 x');
  await limit('400kb');
  for (const args of [['import'], ['export', '--verify']]) {
    const { exitCode, json } = await run(...args, `redis://${redis}`);
    t.strictSame([exitCode, json().keys], [0, 31]);
    t.matchStrict(String(json().warnings), /client-output-buffer-limit/);
  }
  await limit('0');
  t.strictSame(differingKeys(await dump(redis), await dump(node.address)), []);
  await limit('400kb');
  await reset(redis, `RPUSH list ${'x'.repeat(500_000)}`);
  t.matchStrict(
    String((await run('import', `redis://${redis}`)).json().stopped),
    /client-output-buffer-limit/,
  );
});
