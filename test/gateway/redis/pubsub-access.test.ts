/** Channel rules, limits, and the commands that describe subscribers. */
import t from 'tap';
import { TOPICS_MAX } from '../../../src/features/notify/pubsub/local-subscribers.ts';
import { succeeded } from '../../support/resp-client.ts';
import { takePayloads } from './pubsub-rig.ts';
import { SecuredRig } from './secured-rig.ts';

const DENIED = '-NOPERM No permissions to access a channel';

const rig = await SecuredRig.formed(['a', 'b']);
const { cluster, admin } = rig;
await cluster.eventually(async () => (await admin.run('PUBSUB', 'NUMPAT')) === ':0');
await cluster.run(2000);

t.test('a user without channel rules has no channels', async (t) => {
  const client = await rig.user('old', '~* +@all');
  const lines = ['PUBLISH c m', 'SPUBLISH c m', 'SUBSCRIBE c', 'SSUBSCRIBE c', 'PSUBSCRIBE *'];
  t.strictSame(
    await client.lines(...lines),
    lines.map(() => DENIED),
  );
  t.matchStrict(
    await client.run('EVAL', "return redis.call('publish', 'c', 'm')", '0'),
    /No permissions to access a channel/,
  );
  t.matchStrict(
    await admin.run('ACL', 'LOG', '1'),
    /"reason", "channel", .*"object", "c", "username", "old"/,
  );
});

t.test('a channel must match a rule, and a pattern must equal one', async (t) => {
  const client = await rig.user('app', '&app:* +@all');
  const other = await rig.user('other', 'allchannels +@all', 'b');
  await other.lines('SUBSCRIBE hidden', 'SUBSCRIBE app:2');
  t.strictSame(
    await client.lines(
      'PUBLISH app:1 hidden',
      'PUBSUB CHANNELS',
      'SUBSCRIBE app:1 hidden',
      'PSUBSCRIBE app:1*',
      'PSUBSCRIBE app:*',
    ),
    [':0', '["app:2"]', DENIED, DENIED, '["psubscribe", "app:*", :1]'],
  );
  t.strictSame(await admin.lines('ACL DRYRUN app PUBLISH app:1 x', 'ACL DRYRUN app SUBSCRIBE app:1 x'), [
    '+OK',
    '"User app has no permissions to access the \'x\' channel"',
  ]);
  for (const each of [client, other]) each.close();
});

t.test('a subscriber that loses a channel is disconnected on any node, and the others stay', async (t) => {
  const loser = await rig.user('feed', '&x &y +@all', 'b');
  const unaffected = await rig.user('feed', '&x &y +@all', 'b');
  await loser.lines('SUBSCRIBE x');
  await unaffected.lines('SUBSCRIBE y');
  await admin.lines('ACL SETUSER feed resetchannels &y');
  await cluster.run(2000);
  t.strictSame([loser.isClosed, unaffected.isClosed], [true, false]);
  t.strictSame(await admin.lines('PUBLISH x m', 'PUBLISH y m'), [':0', ':1']);
  unaffected.close();
});

t.test('a RESP3 subscriber that logs in as a user without the channel gets no more messages', async (t) => {
  const client = await rig.user('wide', 'allchannels +@all');
  await client.lines('HELLO 3', 'SUBSCRIBE secret', 'AUTH old secret-of-old');
  client.replies.length = 0;
  t.equal(await admin.run('PUBLISH', 'secret', 'm'), ':0');
  t.strictSame([takePayloads(client), client.isClosed], [[], true]);
});

t.test('EXEC checks a queued PUBLISH again', async (t) => {
  const client = await rig.user('queued', '&c +@all');
  await client.lines('MULTI', 'PUBLISH c m');
  await admin.lines('ACL SETUSER queued resetchannels');
  t.matchStrict(await client.run('EXEC'), /^\[-NOPERM ACLs rules changed .* one of the channels/);
});

t.test('CLIENT and INFO describe subscribers', async (t) => {
  const client = await rig.user('listed', 'allchannels +@all');
  await client.lines('SUBSCRIBE one', 'SUBSCRIBE two', 'PSUBSCRIBE p*', 'SSUBSCRIBE s');
  t.matchStrict(
    await admin.run('CLIENT', 'LIST', 'TYPE', 'pubsub'),
    /^"id=\d+ .* flags=P db=0 sub=2 psub=1 ssub=1 /,
  );
  t.notMatch(succeeded(await admin.run('CLIENT', 'LIST', 'TYPE', 'normal')), /user=listed/);
  t.matchStrict(
    await admin.run('INFO', 'stats'),
    /pubsub_channels:2.*pubsub_patterns:1.*pubsubshard_channels:1/,
  );
  t.strictSame(await admin.lines('CLIENT KILL TYPE pubsub', 'PUBLISH one m'), [':1', ':0']);
  t.ok(client.isClosed);
});

t.test('past a limit, a command is refused as a whole', async (t) => {
  const patterns = Array.from({ length: TOPICS_MAX.pattern + 1 }, (_, i) => `p${i}`);
  t.matchStrict(
    await admin.run('PSUBSCRIBE', ...patterns),
    /^-ERR a node may have subscribers to at most 10000 patterns/,
  );
  t.matchStrict(
    await admin.run('SUBSCRIBE', 'c', 'x'.repeat(1025)),
    /^-ERR a channel name may have at most 1024 bytes/,
  );
  t.matchStrict(
    await admin.run('PUBLISH', 'x'.repeat(1025), 'm'),
    /^-ERR a channel name may have at most 1024 bytes/,
  );
  t.matchStrict(await admin.run('PSUBSCRIBE', 'x'.repeat(257)), /^-ERR a pattern may have at most 256 bytes/);
  const script = "local m = string.rep('x', 2^22) for i = 1, 7 do redis.call('publish', 'c', m) end";
  t.matchStrict(
    await admin.run('EVAL', script, '0'),
    /^-ERR the messages of one transaction may have at most/,
  );
  t.strictSame(await admin.lines('PUBSUB NUMPAT', 'PUBSUB CHANNELS', 'MULTI', 'SUBSCRIBE c', 'DISCARD'), [
    ':0',
    '[]',
    '+OK',
    '-ERR Command not allowed inside a transaction',
    '+OK',
  ]);
});
