/** Function libraries and settings in a backup, and their restore. */

import t from 'tap';
import { toBytes } from '../../../src/base/bytes.ts';
import { FUNCTIONS_KEY, SETTINGS_KEY } from '../../../src/base/system-keys.ts';
import { LIBRARIES, LibrarySet } from '../../../src/service/scripts/library-record.ts';
import { type BackupRecord, unpackRecords } from '../../../src/wire/backup-records.ts';
import type { Body } from '../../../src/wire/body.ts';
import { BACKUP, RESTORE } from '../../../src/wire/message-type.ts';
import { SecuredRig } from '../../gateway/redis/secured-rig.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { clientOf, record, restore } from './rig.ts';

async function open() {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const [kv, redis] = [await clientOf(cluster), await RespClient.connect(cluster, 'a')];
  const { settings } = cluster.machine('a').node!.host!.service;
  return {
    cluster,
    /** @param libraries the name of each one's only function. */
    async fill(value: string, libraries: Record<string, string>) {
      for (const [name, entry] of Object.entries(libraries))
        await redis.run(
          'FUNCTION',
          'LOAD',
          `#!lua name=${name}\nredis.register_function('${entry}', function() return '${value}' end)`,
        );
      await cluster.until(settings.set(new Map([['x', value]])));
    },
    state: async () => [...(await redis.lines('FCALL f 0', 'FCALL g 0')), settings.get('x')].join(' '),
    restore: async (records: BackupRecord[], more: Parameters<typeof restore>[3] = {}) =>
      (await restore(cluster, kv, [records], more)).run.parts,
  };
}

async function backUp(cluster: Cluster): Promise<BackupRecord[]> {
  const client = cluster.client('a');
  const call = async (body: Record<string, unknown>) => {
    const answer = await cluster.until(client.call(BACKUP, body));
    if (answer.kind !== 'result') throw new Error(JSON.stringify(answer));
    return answer.body;
  };
  const { backup } = await call({ op: 'begin', anyType: true, parts: true });
  const records: BackupRecord[] = [];
  for (let cursor: unknown; cursor !== null;) {
    const page = await call({ op: 'page', backup, cursor });
    records.push(...unpackRecords(page.records as Uint8Array));
    cursor = page.cursor;
  }
  return records;
}

const source = await open();
await source.fill('old', { one: 'f', two: 'g' });
const SAVED = await backUp(source.cluster);
const ALL = {
  functions: { restored: ['one', 'two'], skipped: [] },
  settings: { restored: ['x'], skipped: [] },
};

t.test('only a whole restore brings them back, and repeating it reports the same', async (t) => {
  const target = await open();
  const empty = await target.state();
  await target.restore(SAVED, { prefix: FUNCTIONS_KEY.subarray(0, 1) });
  await target.restore(SAVED, { omitted: ['functions', 'settings'] });
  t.equal(await target.state(), empty);
  t.strictSame([await target.restore(SAVED), await target.restore(SAVED)], [ALL, ALL]);
  t.equal(await target.state(), '"old" "old" old');
});

t.test('existing ones are replaced only with --overwrite, and no function name is taken twice', async (t) => {
  for (const [libraries, overwrite, skipped, state] of [
    [{ one: 'f' }, false, 'one', '"new" "old" new'],
    [{ one: 'g', two: 'f' }, true, '', '"old" "old" old'],
    [{ other: 'f', one: 'g' }, true, 'one,two', '"new" "new" old'],
  ] as const) {
    const target = await open();
    await target.fill('new', libraries);
    const { functions } = await target.restore(SAVED, { overwrite });
    t.strictSame([functions!.skipped.join(), await target.state()], [skipped, state]);
  }
});

t.test(
  'a malformed record is refused, and a library that differs from its record fails only its calls',
  async (t) => {
    const target = await open();
    for (const key of [FUNCTIONS_KEY, SETTINGS_KEY])
      for (const bytes of ['x', Uint8Array.of(0xc1)])
        await t.rejects(
          target.restore([record(key, bytes)], { overwrite: true }),
          /were refused.*--no-(functions|settings)/,
        );
    const libraries = Object.entries({ f: '(', g: "redis.register_function('h', type)" }).map(
      ([name, code]) => ({
        name,
        source: toBytes(`#!lua name=${name}\n${code}`),
        functions: [{ name, flags: [] }],
      }),
    );
    await target.restore([record(FUNCTIONS_KEY, LIBRARIES.encode(new LibrarySet(libraries)))], {
      overwrite: true,
    });
    t.matchStrict(await target.state(), /^-ERR Error compiling.* -ERR attempt to call a nil/);
  },
);

t.test('each needs the permissions of the command that changes it', async (t) => {
  const rig = await SecuredRig.formed();
  for (const [i, rules] of ['~* +@all -function|load', '%W~* +@all', '~* +@all -config|set'].entries()) {
    await rig.user(`u${i}`, rules);
    const kv = await clientOf(rig.cluster, { username: `u${i}`, password: `secret-of-u${i}` });
    await t.rejects(restore(rig.cluster, kv, [SAVED]), { code: 'PERMISSION_DENIED' }, rules);
  }
});

t.test('a backup under redis-behavior 7.0 is restored, but cannot bring that setting back', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  await restore(cluster, await clientOf(cluster), [], { header: { id: 'b'.repeat(32), takenAtMs: 1 } });
  const send = (body: Body) => cluster.until(cluster.client('a').call(RESTORE, body));
  const inspected = await send({ step: 'inspect' });
  const { version, redisBehavior } = inspected.kind === 'result' ? inspected.body : {};
  t.equal(redisBehavior, '7.4');
  await send({ step: 'begin', backup: 'b', takenAtMs: 1, prefix: toBytes(''), run: 'r', blocks: 0, version });
  t.matchStrict(await send({ step: 'behavior', run: 'r', behavior: '7.0' }), {
    code: 'BAD_REQUEST',
    message: /redis-behavior 7.0.*upgrade kvcli/,
  });
});
