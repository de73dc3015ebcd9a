/** How kvcli chooses its database. */
import t from 'tap';
import { FakeRedis } from './fake-redis.ts';
import { kvcli } from './kvcli-run.ts';

t.test('--db overrides the URL, which overrides $QUORAL_DB', async (t) => {
  const env = { QUORAL_DB: '3' };
  t.equal((await kvcli(['get', 'k'])).db, undefined);
  t.equal((await kvcli(['get', 'k'], { env })).db, 3);
  t.equal((await kvcli(['-h', 'quoral://a/2', 'get', 'k'], { env })).db, 2);
  t.equal((await kvcli(['-h', 'quoral://a/2', 'get', 'k', '--db', '0'], { env })).db, 0);
  t.matchStrict(await kvcli(['--db', '1'], { input: 'set k v\n' }), { db: 1, exitCode: 0 });
});

t.test('an invalid database is refused', async (t) => {
  t.matchStrict(await kvcli(['--db', '16', 'get', 'k']), { exitCode: 2, output: { notes: [/0 to 15/] } });
  const { output } = await kvcli(['get', 'k'], { env: { QUORAL_DB: 'one' } });
  t.matchStrict(output.notes, [/\$QUORAL_DB must be a number from 0 to 15/]);
});

t.test('kvcli redis selects the database, and sends nothing more if that fails', async (t) => {
  const network = new FakeRedis(() => '+OK\r\n');
  await kvcli(['--db', '5', 'redis', 'FLUSHDB'], { network });
  t.strictSame(network.commands, [['PING'], ['SELECT', '5'], ['FLUSHDB']]);
  const older = new FakeRedis(() => '-ERR DB index is out of range\r\n');
  t.equal((await kvcli(['--db', '5', 'redis', 'FLUSHDB'], { network: older })).exitCode, 2);
  t.strictSame(older.commands, [['PING'], ['SELECT', '5']]);
});
