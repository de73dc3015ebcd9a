/** Logins, users and key permissions over the Redis protocol. `test/clients/differential-acl.long.test.ts` compares with Redis. */

import t from 'tap';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { HttpGateway } from '../../../src/gateway/http/gateway.ts';
import { answerOf } from '../http/rig.ts';
import { PASSWORD, SecuredRig } from './secured-rig.ts';

const NO_LOGIN = '-NOAUTH Authentication required.';
const NO_KEY = '-NOPERM No permissions to access a key';

const rig = await SecuredRig.formed(['a', 'b', 'c']);
const { admin, cluster } = rig;

t.test('changing a function needs every key of every database', async (t) => {
  const library = "#!lua name=l\nredis.register_function('f', function() end)";
  for (const [rules, expected] of [
    ['~a* +@all', /no permissions to read and write all keys/],
    ['~* +@all -select', /no permissions to run the 'select' command/],
    ['~* +function +select', /^(\+OK|"l")$/],
  ] as const) {
    const author = await rig.user('author', rules);
    for (const words of [['LOAD', library], ['DELETE', 'l'], ['FLUSH']]) {
      t.matchStrict(await author.run('FUNCTION', ...words), expected);
      t.matchStrict(await admin.run('ACL', 'DRYRUN', 'author', 'FUNCTION', ...words), expected);
    }
  }
  await admin.lines('ACL DELUSER author', 'ACL LOG RESET');
});

t.test('pipelined commands run as the user that was logged in at their position', async (t) => {
  await admin.lines('MSET a:1 one b:1 two');
  await rig.user('ann', '~a:* +@all');
  await rig.user('bob', '~b:* +@all');
  for (const mode of ['fenced', 'strict']) {
    const steps = [
      ['GET a:1', NO_LOGIN],
      ['AUTH ann secret-of-ann', '+OK'],
      [`QUORAL PIPELINE ${mode}`, '+OK'],
      ['GET a:1', '"one"'],
      ['AUTH bob wrong', /^-WRONGPASS/],
      ['GET a:1', '"one"'],
      ['MGET a:1 a:2', '["one", $-1]'],
      ['HELLO 2 AUTH bob secret-of-bob SETNAME b', /^\["server"/],
      ['GET a:1', NO_KEY],
      ['GET b:1', '"two"'],
      ['CLIENT INFO', / name=b .* user=bob /],
      ['RESET', '+RESET'],
      ['GET b:1', NO_LOGIN],
    ] as const;
    const replies = await rig.pipeline(await rig.connect('b'), ...steps.map(([line]) => line));
    t.matchStrict(
      replies,
      steps.map(([, reply]) => reply),
      mode,
    );
  }
});

t.test('a large pipeline may follow the login at once', async (t) => {
  const set = `SET a:big ${'x'.repeat(100_000)}`;
  for (const login of [['HELLO 3', 'AUTH ann secret-of-ann'], ['HELLO 3 AUTH ann secret-of-ann']]) {
    const replies = await rig.pipeline(await rig.connect('c'), ...login, set, 'STRLEN a:big');
    t.strictSame(replies.slice(-2), ['+OK', ':100000']);
  }
});

t.test('a command with one forbidden key has no effect', async (t) => {
  const client = await rig.user('ann', '~a:* +@all');
  t.strictSame(await client.lines('MSET a:1 x b:1 x', 'DEL a:1 b:1'), [NO_KEY, NO_KEY]);
  t.matchStrict(
    await admin.run('MSET', 'a:1', 'x', USERS_KEY, 'x'),
    /^-ERR this key is in the system keyspace/,
  );
  t.matchStrict(await client.run('DEL', 'a:1', 'a:'.repeat(5000)), /^-ERR .*8192/);
  t.strictSame(await admin.lines('MGET a:1 b:1'), ['["one", "two"]']);
});

t.test('a write-only user learns no value', async (t) => {
  const client = await rig.user('blind', '%W~* +@all');
  const writes = ['SET w 1', 'SET w 2 XX KEEPTTL', 'SETNX w 3', 'APPEND w 0', 'EXPIRE w 99', 'DEL w'];
  t.strictSame(await client.lines(...writes), ['+OK', '+OK', ':0', ':2', ':1', ':1']);
  for (const line of ['GET w', 'SET w 1 get', 'GETSET w 1', 'INCR w', 'GETDEL w', 'SETBIT w 0 1', 'EXISTS w'])
    t.strictSame(await client.lines(line), [NO_KEY], line);
  t.strictSame(await client.lines('KEYS *'), ['[]']);
  t.equal((await client.lines('MULTI', 'SET w 1 BAD', 'EXEC'))[2], '[-ERR syntax error]');
});

t.test('a comparison needs read access', async (t) => {
  const client = await rig.user('guesser', '%W~* +@all');
  for (const line of ['SET w 1 ifeq 1', 'SET w 1 EX 9 IFNE 1', 'DELEX w IFNE 1', 'DELIFEQ w 1']) {
    t.strictSame(await client.lines(line, 'MULTI', line, 'DISCARD'), [NO_KEY, '+OK', NO_KEY, '+OK'], line);
    t.matchStrict(await client.lines(`EVAL return(redis.pcall(unpack(ARGV))) 0 ${line}`), [
      /No permissions to access a key/,
    ]);
    t.matchStrict(await admin.lines(`ACL DRYRUN guesser ${line}`), [/no permissions/]);
  }
  t.strictSame(await client.lines('SET w ifeq', 'DELEX w'), ['+OK', ':1']);
});

t.test('EXEC checks the queued commands again', async (t) => {
  const client = await rig.user('ann', '~a:* +@all');
  await client.lines('MULTI', 'SET a:1 changed', 'GET a:1', 'TIME');
  await admin.lines('ACL SETUSER ann resetkeys %R~a:* -time');
  t.matchStrict(
    await client.run('EXEC'),
    /^\[-NOPERM ACLs .* specified keys, "one", -NOPERM ACLs .* or subcommand\]$/,
  );
  await admin.lines('ACL SETUSER ann -exec');
  t.matchStrict(await client.lines('MULTI', 'EXEC', 'GET a:1'), [
    '+OK',
    /^-EXECABORT .*: NOPERM .*'exec'/,
    '"one"',
  ]);
});

t.test('a transaction cannot change its user, and queues subcommands named RESET', async (t) => {
  const replies = await admin.lines('MULTI', 'SLOWLOG RESET', 'AUTH ann secret-of-ann', 'DISCARD');
  t.strictSame(replies, ['+OK', '+QUEUED', '-ERR Command not allowed inside a transaction', '+OK']);
});

t.test('deleting or disabling a user closes its connections on every node', async (t) => {
  for (const change of ['ACL DELUSER gone', 'ACL SETUSER gone off']) {
    const [remote, own] = [await rig.user('gone', '~* +@all', 'c'), await rig.user('gone', '~* +@all')];
    t.matchStrict(await own.lines(change), [/^(:1|\+OK)$/], 'its own change is answered');
    await cluster.run(2000);
    t.strictSame([remote.isClosed, own.isClosed, admin.isClosed], [true, true, false], change);
  }
});

t.test('CLIENT KILL USER', async (t) => {
  const client = await rig.user('victim', '+ping');
  t.matchStrict(await admin.run('CLIENT', 'LIST'), / user=victim /);
  t.strictSame(
    await admin.lines('CLIENT KILL USER victim', 'CLIENT KILL USER victim', 'CLIENT KILL USER nobody'),
    [':1', ':0', "-ERR No such user 'nobody'"],
  );
  t.ok(client.isClosed);
});

t.test('ACL LOG has the denials, but no dry runs', async (t) => {
  const client = await rig.user('ann', '~a:* +get');
  await admin.lines('ACL LOG RESET', 'ACL DRYRUN ann GET b:2');
  await client.lines('GET b:1', 'GET b:1', 'CONFIG GET x', 'AUTH ann wrong');
  const log = await admin.run('ACL', 'LOG');
  t.strictSame(
    [...log.matchAll(/"count", :(\d+), "reason", "(\w+)".*?"object", "(.*?)", "username", "ann"/g)].map(
      (match) => match.slice(1).join(' '),
    ),
    ['1 auth AUTH', '1 command config|get', '2 key b:1'],
  );
});

t.test('the rules that ACL LIST shows restore the user', async (t) => {
  await rig.user('zoë', '%R~é* &news +@read -keys +quoral|repair +bitfield_ro');
  const listed = async () => /"user zo\S+ (.*?)"/.exec(await admin.run('ACL', 'LIST'))![1]!;
  const rules = await listed();
  t.matchStrict(
    rules,
    /^on #[0-9a-f]{64} %R~\\xc3\\xa9\* resetchannels &news -@all \+@read -keys \+quoral\|repair/,
  );
  await admin.lines(`ACL SETUSER zoë resetkeys ${rules.replace('\\xc3\\xa9', 'é')}`);
  t.equal(await listed(), rules);
});

t.test('AUTH over HTTP applies to the rest of its own request', async (t) => {
  await rig.user('ann', '~a:* +@all');
  const host = () => cluster.machine('a').node!.host!;
  const gateway = new HttpGateway({ host, addresses: [], log: host().log });
  const ask = async (...lines: string[]) => {
    const body = JSON.stringify(lines.map((line) => line.split(' ')));
    const headers = { authorization: 'Bearer ann:secret-of-ann' };
    return (await cluster.until(answerOf(gateway, 'POST /redis/pipeline', { headers, body }))).json();
  };
  t.matchStrict(await ask('AUTH wrong', 'GET b:1', `AUTH ${PASSWORD}`, 'GET b:1', 'RESET', 'GET a:1'), [
    { error: /^WRONGPASS/ },
    { error: /^NOPERM/ },
    { result: 'OK' },
    { result: 'two' },
    { result: 'RESET' },
    { error: /^NOAUTH/ },
  ]);
  t.matchStrict(await ask('ACL WHOAMI'), [{ result: 'ann' }]);
});

t.test('FLUSHALL deletes every key or refuses', async (t) => {
  for (const keys of ['~a:*', '%W~*', '%W~* %R~a:*', '~?'])
    t.matchStrict(
      await (await rig.user('some', `${keys} +@all`)).run('FLUSHALL'),
      /^-NOPERM .* all keys$/,
      keys,
    );
  t.matchStrict(await admin.lines('ACL DRYRUN some FLUSHDB', 'EXISTS a:1 b:1'), [/all keys"$/, ':2']);
  t.strictSame(await (await rig.user('all', '%R~* %W~* +flushall')).lines('FLUSHALL'), ['+OK']);
  t.matchStrict(await admin.lines('KEYS *', 'ACL USERS'), ['[]', /"all"/]);
});

t.test('administrative commands are logged, and no password appears anywhere', async (t) => {
  const logged = cluster.log.length;
  const seen = await admin.lines(
    'CONFIG SET slowlog-log-slower-than 0',
    'CONFIG RESETSTAT',
    'LATENCY RESET',
    'SLOWLOG RESET',
    'ACL SETUSER eve on >secret-1 >secret-2 <secret-1 ~e:*',
    'ACL SETUSER eve secret-3',
    'ACL SETUSER eve <secret-4',
    'ACL SETUSER >secret-5 on',
    'CONFIG SET requirepass secret-6',
    `HELLO 2 ${PASSWORD}`,
    `AUTH ${PASSWORD}`,
    'ACL GETUSER default',
    'ACL LIST',
    'ACL DELUSER eve',
  );
  const anonymous = await rig.connect();
  seen.push(
    ...(await anonymous.lines(
      'AUHT secret-7',
      'secret-8',
      'ACL secret-9',
      'AUTH a secret-10 b',
      'AUTH secret-11',
    )),
  );
  seen.push(
    ...(await admin.lines('INFO everything', 'CONFIG GET *', 'SLOWLOG GET -1', 'CLIENT LIST', 'ACL LOG')),
  );
  t.strictSame(
    [...seen, ...cluster.log].filter((text) => /secret-(\d|of)/.test(text)),
    [],
  );
  const actions = cluster.log.slice(logged).filter((line) => line.includes('administrative action'));
  t.strictSame(
    actions.map((line) => /"action":"(.*?)".*"user":"default","from":"redis-client:/.exec(line)?.[1]),
    ['config|set', 'config|resetstat', 'latency|reset', 'slowlog|reset', 'acl|setuser', 'acl|deluser'],
  );
  t.matchStrict(actions[4], '"name":"eve","rules":"on >... >... <... ~e:*"');
});
