/** The dry run's compatibility check: on canned replies, and between a real Redis and a node. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { startNode } from '../../../cli/embed.ts';
import type { Session } from '../../../cli/session.ts';
import { checkCompatibility } from '../../../cli/transfer/compatibility/check.ts';
import { COMMAND_NAMES } from '../../../cli/transfer/compatibility/command-names.ts';
import { warningsOf } from '../../../cli/transfer/compatibility/compatibility.ts';
import { UsageError } from '../../../cli/usage-error.ts';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { ReplyReader } from '../../../src/wire/resp/reply-reader.ts';
import { testWith } from '../../clients/tools.ts';
import { FakeRedis } from '../fake-redis.ts';
import { kvcli, SAMPLE, scratchDirectory, send, sourceWith, wordsOf } from './rig.ts';

/** Encoded replies, by the whole command. Any other command is denied, and `null` ends the connection. */
type Replies = Readonly<Record<string, string | null>>;

const DENIED = '-NOPERM this user has no permissions\r\n';
const HASH = 'ab'.repeat(32);
const OPEN_USER = 'user default on nopass sanitize-payload ~* &* alldbs +@all';
const INFO = `redis_version:7.2.4 uptime_in_seconds:9000000 role:master maxmemory:0 maxmemory_policy:noeviction
  number_of_libraries:0 aof_enabled:0 cluster_enabled:0 pubsub_channels:1 db0:keys=1`;

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const array = (...items: string[]) => `*${items.length}\r\n${items.join('')}`;
const strings = (...texts: string[]) => array(...texts.map(bulk));
const config = (name: string, value: string) => ({ [`CONFIG GET ${name}`]: strings(name, value) });
const flags = (value: string) => config('notify-keyspace-events', value);
const users = (...lines: string[]) => ({ 'ACL LIST': strings(...lines) });
const libraries = (...names: string[]) => ({
  'FUNCTION LIST': array(...names.map((name) => strings('library_name', name))),
});
const sentinels = (count: number) => ({
  'PUBSUB NUMSUB __sentinel__:hello': array(bulk('__sentinel__:hello'), `:${count}\r\n`),
});
/** The given fields take precedence. */
const info = (fields = '') => ({
  INFO: bulk(`# Modules\r\n# Keyspace\r\n${`${fields} ${INFO}`.split(/\s+/).join('\r\n')}`),
});
/** Takes names, each with its counts after a colon, or else with two calls. */
const ran = (commands: string) => ({
  'INFO commandstats': bulk(
    commands
      .split(/\s+/)
      .map((each) => `cmdstat_${each.includes(':') ? each : `${each}:calls=2,failed_calls=0`}\r\n`)
      .join(''),
  ),
});

const PLAIN: Replies = { ...info(), ...ran('get set'), ...flags(''), ...users(OPEN_USER), ...sentinels(0) };

/** Without `cluster`, the cluster is unreachable. */
async function check(source: Replies, cluster?: Replies, db?: number) {
  const network = new FakeRedis((words) => {
    const reply = cluster?.[words.join(' ')];
    return reply === undefined ? DENIED : reply;
  });
  if (cluster === undefined) network.refusing.add('node:1');
  const session = {
    db,
    hosts: ['node:1'],
    settings: {},
    clock: new SystemClock(),
    signal: new AbortController().signal,
    access: async () => ({}),
    network: () => network,
  } as unknown as Session;
  const result = await checkCompatibility(
    async (commands) =>
      commands.flatMap((command) => {
        const reply = source[command.join(' ')];
        if (reply === null) throw new UsageError('the source closed the connection');
        return [...new ReplyReader().read(Buffer.from(reply ?? DENIED, 'latin1'))];
      }),
    session,
  );
  return {
    found: result.differences.map(({ topic, subject }) => `${topic}/${subject}`),
    unchecked: result.unchecked.map(({ topic }) => topic),
    text: warningsOf(result).join('\n'),
    network,
  };
}

t.test("kvcli's list of commands agrees with the command table", async (t) => {
  const names = new Set(COMMANDS.all().map(({ fullName }) => fullName));
  t.strictSame([...COMMAND_NAMES], [...names].sort(), 'if not, run npm run generate');
});

t.test('what no application depends on is not reported, and needs no cluster', async (t) => {
  const rows: Replies[] = [
    {},
    ran('psync replconf slaveof cluster|setslot client|capa object|help config|set _FT.DEBUG'),
    ran('scan hpttl memory|usage xinfo|stream client|tracking config|get acl|list module|list readonly'),
    ran('migrate:calls=0,rejected_calls=3,failed_calls=0 object|freq:calls=4,failed_calls=4'),
    info('module:name=vectorset,ver=1 module:name=ReJSON,ver=8 module:name=lua,ver=1'),
    info('maxmemory_policy:allkeys-lru'),
    info('maxmemory:1000'),
    { ...info('aof_enabled:1'), ...config('appendfsync', 'everysec') },
    config('appendfsync', 'always'),
    info('redis_version:6.2.1 number_of_libraries:'),
    flags('KE'),
    flags('Am'),
    users(OPEN_USER, 'user old off resetchannels -@all (+get)'),
  ];
  for (const row of rows) {
    const { found, unchecked, network } = await check({ ...PLAIN, ...row });
    t.strictSame([found, unchecked, network.hosts], [[], ['commands'], []], JSON.stringify(row));
  }
});

t.test('each difference is reported once, with its evidence and remedy', async (t) => {
  const rows: [source: Replies, found: string, text: RegExp][] = [
    [ran('frob:calls=1200'), 'commands/FROB', /FROB \(1,200 calls\), which Quoral lacks; keep a Redis/],
    [ran('digest'), 'commands/DIGEST', /IFEQ or IFNE instead/],
    [ran('object|encoding object|idletime'), 'commands/OBJECT', /ran OBJECT IDLETIME \(2 calls\), but/],
    [ran('migrate'), 'commands/MIGRATE', /DUMP and RESTORE/],
    [ran('swapdb'), 'commands/SWAPDB', /refuses/],
    [ran('wait'), 'commands/WAIT', /returns at once/],
    [ran('waitaof'), 'commands/WAITAOF', /--fsync always/],
    [ran('JSON.SET json.get'), 'modules/JSON.*', /JSON.GET .*JSON.SET .*no modules/],
    [ran('VADD VSIM'), 'modules/vector sets', /VADD/],
    [ran('bgsave lolwut client|pause debug'), 'administration/tools', /BGSAVE.*CLIENT PAUSE.*DEBUG.*LOLWUT/],
    [info('module:name=cell,ver=1'), 'modules/cell', /loaded the module cell/],
    [info('db16:keys=1'), 'databases/databases', /also uses 16; .*HOST\/16/],
    [info('cluster_enabled:1'), 'cluster-mode/clients', /--redis-cluster-listen/],
    [sentinels(3), 'sentinel/clients', /--sentinel-name/],
    [flags('Emo'), 'notifications/flags', /lacks \(mo\)/],
    [info('maxmemory:9 maxmemory_policy:volatile-ttl'), 'eviction/maxmemory-policy', /'0:PREFIX\*'/],
    [users('user default on nopass ~* &* +@all -flushall'), 'users/user default', /named user/],
  ];
  for (const [source, expected, pattern] of rows) {
    const { found, text } = await check({ ...PLAIN, ...source });
    t.strictSame(found, [expected]);
    t.matchStrict(text, pattern);
  }
});

t.test(
  'field TTLs and conditional writes are no difference, but a comparison of digests may be',
  async (t) => {
    const names =
      'hexpire hpexpire hexpireat hpexpireat hexpiretime httl hpersist hgetex hsetex hgetdel delex delifeq hpttl hpexpiretime';
    t.strictSame((await check({ ...PLAIN, ...ran(names) })).found, []);
    for (const [version, expected] of [
      ['redis_version:8.2.1', ''],
      ['redis_version:8.10.0', 'IFDEQ'],
      ['valkey_version:8.1.0', ''],
    ] as const) {
      const { text } = await check({ ...PLAIN, ...info(version) });
      t.equal(`${text.match(/(?<=ran with )\w+/g) ?? ''}`, expected, version);
    }
  },
);

t.test('a difference remains until the cluster shows its remedy', async (t) => {
  const rows: [source: Replies, partly: Replies, text: RegExp, applied: Replies][] = [
    [
      ran('mset'),
      { 'QUORAL MULTIKEY': bulk('independent') },
      /--redis-multikey atomic/,
      { 'QUORAL MULTIKEY': bulk('atomic') },
    ],
    [
      info('maxmemory:9 maxmemory_policy:allkeys-lfu evicted_keys:5'),
      config('cache-keys', '3:*'),
      /allkeys-lfu, 5 keys so far.* cache-keys '3:\* 0:\*'/,
      config('cache-keys', '0:page:*'),
    ],
    [flags('xE'), flags('gK'), /notify-keyspace-events gxKE$/m, flags('AKE')],
    [
      { ...info('aof_enabled:1'), ...config('appendfsync', 'always') },
      { ...config('appendfsync', 'always'), ...config('appendonly', 'no') },
      /--fsync always/,
      { ...config('appendfsync', 'always'), ...config('appendonly', 'yes') },
    ],
    [
      { ...info('number_of_libraries:2'), ...libraries('a', 'b') },
      libraries('a'),
      /1 function library .*\(b\)/,
      libraries('b', 'a'),
    ],
    [
      users(`user default on #${HASH} ~* &* +@all`),
      config('requirepass', ''),
      /--password-file/,
      config('requirepass', '(redacted)'),
    ],
    [
      users(OPEN_USER, 'user a on nopass +get', 'user b on nopass +get'),
      { 'ACL USERS': strings('default', 'a') },
      /1 user .*\(b\)/,
      { 'ACL USERS': strings('a', 'b') },
    ],
  ];
  for (const [row, partly, pattern, applied] of rows) {
    const source = { ...PLAIN, ...row };
    const ending = Object.fromEntries(Object.keys(applied).map((command) => [command, null]));
    for (const unknown of [undefined, {}, ending]) {
      const { found, unchecked } = await check(source, unknown);
      t.strictSame([found.length, unchecked], [1, ['commands', 'cluster']], `${pattern}`);
    }
    t.matchStrict((await check(source, partly)).text, pattern);
    const { found, unchecked, network } = await check(source, applied);
    t.strictSame([found, unchecked, network.open], [[], ['commands'], 0], `${pattern}`);
  }
});

t.test('with --db, remedies name that database', async (t) => {
  const source = { ...PLAIN, ...info('maxmemory:9 maxmemory_policy:allkeys-lru db20:keys=1') };
  const { found, text } = await check(source, config('cache-keys', '0:*'), 5);
  t.strictSame(found, ['eviction/maxmemory-policy']);
  t.matchStrict(text, /cache-keys '0:\* 5:\*'/);
});

t.test('rules and names that a node would refuse are listed, without secrets', async (t) => {
  const rules = `on #${HASH} >hunter2 hunter3 %R~a(b) db=1 -@all +get -migrate +migrate +select|0 (~x +set)`;
  const { text } = await check({ ...PLAIN, ...users(OPEN_USER, `user a:b ${rules}`) });
  t.matchStrict(text, /refuses the name of user a:b/);
  t.matchStrict(text, /rules of user a:b \(an unknown rule, db=1, \+migrate, \+select\|0, a selector\)/);
  t.notMatch(text, /hunter|abab/);
});

t.test("the source's text is safe on a terminal, and bounded", async (t) => {
  const name = `\x1b[2J\x9b${'x'.repeat(500)}`;
  const { found, text } = await check({
    ...PLAIN,
    ...info(`module:name=${name}, maxmemory:9 maxmemory_policy:${name} number_of_libraries:1`),
    ...ran(name),
    ...libraries(name),
    ...flags(`E${name}`),
    ...users(OPEN_USER, `user ${name} on +${name}`),
    'PUBSUB NUMSUB __sentinel__:hello': `-${name}\r\n`,
  });
  t.equal(found.length, 9);
  t.notMatch(`${found}${text}`, /[^\n -~…]|x{65}/i);
});

t.test('what cannot be checked is named', async (t) => {
  const everything = 'commands modules functions eviction notifications durability databases cluster-mode';
  const blind = await check({});
  t.strictSame([blind.found, blind.unchecked.join(' ')], [[], `${everything} sentinel users`]);
  const rows: [source: Replies, text: RegExp][] = [
    [{}, /^not checked: commands from before the source's last restart or CONFIG RESETSTAT, and the options/],
    [info('uptime_in_seconds:125'), /last restart \(2m 5s ago\)/],
    [info('role:slave'), /repeat the dry run on the primary/],
    [ran('object'), /subcommands of OBJECT/],
    [{ 'INFO commandstats': bulk('') }, /applications use \(INFO commandstats: no value/],
    [{ 'ACL LIST': "-ERR unknown command 'ACL'\r\n" }, /\(ACL LIST: unknown command\)/],
    [info('number_of_libraries:2'), /source's 2 function libraries \(FUNCTION LIST: NOPERM\)/],
    [{ ...ran('migrate'), 'ACL LIST': null }, /ran MIGRATE.*the rest .*closed the connection/s],
  ];
  for (const [source, pattern] of rows) t.matchStrict((await check({ ...PLAIN, ...source })).text, pattern);
});

t.test('without INFO, HELLO and CONFIG tell', async (t) => {
  const { found } = await check({
    HELLO: array(bulk('mode'), bulk('cluster'), bulk('modules'), array(strings('name', 'cell'))),
    ...config('maxmemory-policy', 'allkeys-lru'),
  });
  t.strictSame(found, ['modules/cell', 'eviction/maxmemory-policy', 'cluster-mode/clients']);
});

await testWith(t, ['redis-server'], 'a default Redis has no differences, also in a second run', async (t) => {
  const node = await startNode();
  t.teardown(() => node.close());
  const source = await sourceWith(t, SAMPLE);
  for (const _ of [1, 2]) {
    const { exitCode, notes } = await kvcli(node.address, ['import', `redis://${source}`, '--dry-run']);
    t.matchStrict(`${exitCode} ${notes}`, /^0 kvcli: warning: not checked: commands from before [^\n]*$/);
  }
});

await testWith(t, ['redis-server'], 'the remedies work on a node, and end the warnings', async (t) => {
  const directory = await scratchDirectory(t);
  const secret = join(directory, 'secret');
  await writeFile(secret, 's'.repeat(40), { mode: 0o600 });
  const node = await startNode({
    data: join(directory, 'data'),
    clusterSecretFile: secret,
    passwordFile: secret,
    fsync: 'always',
    redisMultikey: 'atomic',
  });
  t.teardown(() => node.close());
  const library = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
  const source = await sourceWith(
    t,
    [
      ['MSET', 'a', 1, 'b', 2],
      ['FUNCTION', 'LOAD', library],
      ['ACL', 'SETUSER', 'app', 'on', '>pw', '~a*', '+@all', '-@admin', '-migrate'],
    ],
    ...['--maxmemory', '100mb', '--maxmemory-policy', 'allkeys-lru', '--notify-keyspace-events', 'Ex'],
    ...['--appendonly', 'yes', '--appendfsync', 'always'],
  );
  const run = (...args: string[]) => kvcli(node.address, ['--password-file', secret, ...args]);
  const differences = async () => {
    const { exitCode, json } = await run('import', `redis://${source}`, '--dry-run', '--json');
    t.equal(exitCode, 0);
    return (json().warnings as string[]).filter(
      (line) => !/^not checked|functions are not copied/.test(line),
    );
  };
  const before = await differences();
  t.matchStrict(before.join('\n'), /^.*\(shop\).*\n.*allkeys-lru.*\n.*\(xE\).*\n.*\(app\).*$/);

  for (const [, name, value] of before.join('\n').matchAll(/kvcli redis CONFIG SET (\S+) '?([^'\n]+)/g))
    await run('redis', 'CONFIG', 'SET', name!, value!);
  await run('redis', 'FUNCTION', 'LOAD', library);
  const [user] = wordsOf((await send(source, [['ACL', 'LIST']]))[0]);
  await run('redis', 'ACL', 'SETUSER', ...user!.split(' ').slice(1));
  t.strictSame(await differences(), []);
  await t.resolves(
    send(node.address, [
      ['AUTH', 'app', 'pw'],
      ['FCALL', 'one', 0],
    ]),
  );
});
