/** Scripts that list more keys than a small transaction may use. */
import t from 'tap';
import { KeyLister } from '../../../src/features/listing/scan/key-lister.ts';
import { LuaEngine } from '../../../src/scripting/lua-engine.ts';
import { inFull } from '../../support/long.ts';
import { longRig } from '../../transactions/long/rig.ts';

const KEYS = inFull(50_000, 9000);

const { client, pipeline } = await longRig(['a'], { workLimits: { loopSteps: 4_000_000 } });
const run = (code: string, ...args: string[]) => client.run('EVAL', code, '0', ...args);
const scanning = (options: string, count: string) => `local n, cursor = 0, '0'
  repeat
    local page = redis.call('scan', cursor, ${options})
    if #page[2] > 0 then n = n + ${count} end
    cursor = page[1]
  until cursor == '0'
  return n`;

t.beforeEach(() =>
  pipeline([['MSET', 'other', '1', ...Array.from({ length: KEYS }, (_, i) => [`p:${i}`, '1']).flat()]]),
);

t.test('a script deletes the result of KEYS with one listing', async (t) => {
  const listings = t.capture(KeyLister.prototype, 'list', KeyLister.prototype.list);
  const code =
    "local n = 0 for _, key in ipairs(redis.call('keys', 'p:*')) do n = n + redis.call('del', key) end return n";
  t.equal(await run(code), `:${KEYS}`);
  t.equal(listings().length, 1);
  t.equal(await client.run('KEYS', '*'), '["other"]');
});

t.test('a SCAN loop returns each key once, in few runs', async (t) => {
  const runs = t.capture(LuaEngine.prototype, 'run', LuaEngine.prototype.run);
  t.equal(await run(scanning("'count', 10", '#page[2]')), `:${KEYS + 1}`);
  const count = runs().length;
  t.ok(count <= 12, `${count} runs`);
  t.equal(await run(scanning("'match', 'p:*'", "redis.call('del', unpack(page[2]))")), `:${KEYS}`);
});

t.test('a cursor stays valid from one script to the next while they delete its keys', async (t) => {
  const code =
    "local page = redis.call('scan', ARGV[1], 'match', 'p:*') redis.call('del', 'x', unpack(page[2])) return page[1]";
  let cursor = '0';
  do cursor = JSON.parse(await run(code, cursor));
  while (cursor !== '0');
  t.equal(await client.run('KEYS', '*'), '["other"]');
});
