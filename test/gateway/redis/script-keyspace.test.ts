/** Invalid declared keys, and commands on the whole keyspace in scripts and writing MULTIs. */
// @ownProcess because it takes three times as long in a process that other files have used.
import t, { type Test } from 'tap';
import { KeyLister } from '../../../src/features/listing/scan/key-lister.ts';
import { Contention } from '../../../src/transactions/contention/contention.ts';
import { Receiver } from '../../../src/transactions/forwarding/receiver.ts';
import { inLong } from '../../support/long.ts';
import { SecuredRig } from './secured-rig.ts';

const HELPERS = `local call = redis.call
  local function sorted(keys) table.sort(keys) return table.concat(keys, ' ') end
  local function keys(pattern) return sorted(call('keys', pattern)) end
  local function scan(...)
    local found, cursor = {}, '0'
    repeat
      local page = call('scan', cursor, 'count', 1, ...)
      for _, key in ipairs(page[2]) do found[#found + 1] = key end
      cursor = page[1]
    until cursor == '0'
    return sorted(found)
  end `;

/** Runs `action` between the next listing and the run that uses it. */
function afterListing(t: Test, action: () => Promise<unknown>): void {
  const { list } = KeyLister.prototype;
  const { restore } = t.capture(
    KeyLister.prototype,
    'list',
    async function (this: KeyLister, ...args: Parameters<typeof list>) {
      restore();
      const listing = await list.apply(this, args);
      await action();
      return listing;
    },
  );
}

for (const isLong of inLong([false, true], [false]))
  await t.test(isLong ? 'on the worker' : 'on the event loop', async (t) => {
    const nodes = inLong([...'abc'], ['a']);
    const rig = await SecuredRig.formed(nodes, isLong ? { workLimits: { loopSteps: 1 } } : {});
    await rig.cluster.run(inLong(5000, 0));
    const { admin } = rig;
    const other = await rig.user('other', '~* +@all', nodes.at(-1));
    const run = (code: string, ...keys: string[]) =>
      admin.run('EVAL', HELPERS + code, `${keys.length}`, ...keys);
    t.beforeEach(() => admin.lines('FLUSHALL', 'MSET p:1 1 p:2 2 q 3', 'SADD s x'));

    await t.test('an invalid declared key matters only if the script uses it', async (t) => {
      for (const key of ['', 'x'.repeat(70_000)]) {
        const [line, reply] = [`EVAL return(#KEYS[1]) 2 ${key} q`, `:${key.length}`];
        t.equal(await run('return #KEYS[1]', key), reply);
        t.strictSame(await rig.pipeline(admin, line, line, 'MULTI', line, 'EXEC'), [
          reply,
          reply,
          '+OK',
          '+QUEUED',
          `[${reply}]`,
        ]);
        for (const command of ['set', 'sadd', 'mget'])
          t.matchStrict(await run(`call('${command}', KEYS[1], 1)`, key), /^-ERR .*key/);
      }
    });

    await t.test('a script sees its own writes and deletes, also of keys that it has locked', async (t) => {
      const state = "keys('p:*'), scan(), scan('type', 'set'), call('dbsize')";
      t.equal(
        await run(
          `local a = {${state}} call('del', 'p:1', 'q') call('sadd', 'p:3', 1) return {a, {${state}}}`,
          'p:1',
          'p:2',
        ),
        '[["p:1 p:2", "p:1 p:2 q s", "s", :4], ["p:2 p:3", "p:2 p:3 s", "p:3 s", :3]]',
      );
      t.equal(
        await run("call('move', 'p:2', 1) local a = keys('*') call('select', 1) return {a, scan()}"),
        '["p:3 s", "p:2"]',
      );
      t.equal(await run("call('select', 1) return {keys('*'), call('randomkey')}"), '["p:2", "p:2"]');
      t.equal(
        await run(
          "for i = 0, 9 do local key = call('randomkey') if not key then return i end call('del', key) end",
        ),
        ':2',
      );
    });

    await t.test('each command of a MULTI sees the writes before it', async (t) => {
      const lines = [
        'MULTI',
        'KEYS q*',
        'RENAME q q2',
        'SCAN 0 MATCH q*',
        'SELECT 2',
        'DBSIZE',
        'SELECT 0',
        'EXEC',
      ];
      t.equal((await rig.pipeline(admin, ...lines)).at(-1), '[["q"], +OK, ["0", ["q2"]], +OK, :0, +OK]');
    });

    await t.test('a script runs again if its listing has changed since', async (t) => {
      afterListing(t, () =>
        other.pipeline([
          ['DEL', 'p:1'],
          ['MSET', 'p:used', '10', 'p:phantom', '100'],
        ]),
      );
      const sum = "local n = 0 for _, key in ipairs(call('keys', 'p:*')) do n = n + call('get', key) end";
      t.equal(await run(`${sum} return {n, call('exists', 'p:used')}`, 'q', 's'), '[:112, :1]');
    });

    await t.test('a pattern that follows from a made-up value is not listed', async (t) => {
      const calls = t.capture(KeyLister.prototype, 'list', KeyLister.prototype.list);
      await run("return keys((call('get', 'q') or '') .. '*')");
      t.strictSame(
        calls().map(({ args }) => args[0].pattern),
        ['3*'],
      );
    });

    await t.test('a user sees only keys that it may read, and needs the command', async (t) => {
      const user = await rig.user('user', '~p:* %W~w +@all -randomkey');
      t.equal(
        await user.run('EVAL', `${HELPERS} call('set', 'w', 1) return {keys('*'), scan()}`, '0'),
        '["p:1 p:2", "p:1 p:2"]',
      );
      t.matchStrict(
        await user.run('EVAL', "redis.call('randomkey')", '0'),
        /no permissions to run the 'randomkey'/,
      );
      t.matchStrict(await user.run('EVAL', 'return', '1', ''), /^-NOPERM/);
    });

    if (nodes.length === 1) return;

    await t.test('a forwarded script that lists keys takes effect once', async (t) => {
      t.capture(Contention.prototype, 'isContended', () => true);
      const forwarded = t.capture(Receiver.prototype, 'onForward', Receiver.prototype.onForward);
      const words = ['EVAL', `${HELPERS} return {call('incr', 'q'), keys('p:*')}`, '3', 'q', 's', ''];
      t.strictSame(
        [await admin.run(...words), await other.run(...words)],
        ['[:4, "p:1 p:2"]', '[:5, "p:1 p:2"]'],
      );
      t.not(forwarded().length, 0);
    });

    await t.test('a listing that fails discards the script, even under pcall', async (t) => {
      afterListing(t, async () => rig.cluster.isolate('a'));
      const reply = await run("call('incr', 'q') redis.pcall('keys', 'p*') redis.pcall('keys', 's*')", 'q');
      t.matchStrict(reply, /^-QUORUM_(?!.*may have happened)/);
      t.equal(await other.run('GET', 'q'), '"3"');
    });
  });
