/** Who may run each command of the table. A new command fails here until it has an example in one of the lists. */
import t from 'tap';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.js';
import * as permissions from '../../../src/service/access/permission.js';
import { COLLECTION_EXAMPLES } from '../../support/collection-examples.js';
import { SecuredRig } from './secured-rig.js';

/** Each example is valid, so that only the access check can stop it. */
const examples = (text: string): string[] => text.trim().split(/\s*[,\n]\s*/);

const onCollections = (isRead: boolean): string[] =>
  COLLECTION_EXAMPLES.filter(({ command }) => (command.access === 'read') === isRead).map(({ line }) => line);

const BEFORE_LOGIN = examples('auth nobody wrong, hello 2, reset, quit');

/** They change nothing but their own connection. */
const HARMLESS = examples(`
  get k, mget k, strlen k, getrange k 0 1, substr k 0 1, getbit k 0, bitcount k, bitpos k 1, exists k, touch k, type k
  ttl k, pttl k, expiretime k, pexpiretime k, object encoding k, object help, memory usage k, memory help
  scan 0, keys *, randomkey, dbsize, watch k, multi, exec, discard, unwatch
  ping, echo x, select 0, readonly, readwrite, asking, info, time
  client id, client getname, client setname x, client setinfo lib-name x, client info, client reply on
  client no-touch on, client help, latency help, slowlog help, config help
  acl cat, acl whoami, acl genpass, acl help
  command, command count, command info get, command docs get, command list, command getkeys get k, command help
  cluster info, cluster nodes, cluster slots, cluster shards, cluster links, cluster myid, cluster keyslot k
  cluster countkeysinslot 0, cluster getkeysinslot 0 1, cluster help
  eval return 0, evalsha x 0, eval_ro return 0, evalsha_ro x 0
  script load return, script exists x, script flush, script kill, script help
  publish c m, spublish c m, unsubscribe c, punsubscribe c, sunsubscribe c
  pubsub channels, pubsub numsub c, pubsub numpat, pubsub shardchannels, pubsub shardnumsub c, pubsub help
  quoral level 1 1, quoral pipeline strict, quoral multikey atomic
  quoral get k R 1, quoral owners k, quoral status, quoral help`).concat(onCollections(true));

/** Harmless too, but a RESP2 connection can run little else afterwards. */
const SUBSCRIBING = examples('subscribe c, psubscribe c, ssubscribe c');

const WRITES = examples(`
  set k 2, setnx new 2, setex k 9 2, psetex k 9000 2, getset k 2, mset k 2, incr k, decr k, incrby k 2, decrby k 2
  incrbyfloat k 2, append k 2, setrange k 0 2, getdel k, getex k persist, setbit k 0 1, bitfield k set u8 0 1
  del k, unlink k, expire k 9, pexpire k 9, expireat k 9, pexpireat k 9, persist k, flushall, flushdb
  move k 1, swapdb 0 1
  msetnx new 2, rename k new, renamenx k new, copy k new, bitop not new k, quoral set k 2 W 1`).concat(
  onCollections(false),
);

const ADMINISTRATIVE = examples(`
  client list, client kill type normal, client no-evict on, debug sleep 0, shutdown
  latency latest, latency history command, latency reset, latency histogram, latency graph command, latency doctor
  slowlog get, slowlog len, slowlog reset, config get *, config set slowlog-max-len 1, config resetstat, config rewrite
  acl setuser reader +@all, acl getuser reader, acl deluser reader, acl list, acl users, acl dryrun reader get k
  acl log reset, acl save, acl load`);

/** Of the records that a node keeps about itself, which change with time. */
const BOOKKEEPING_PREFIX = '\xff\xff';
const READ_ONLY = '%R~* +@read +@connection +@transaction +info -@admin';
const BY_NAME = new Map(COMMANDS.all().map((command) => [command.permission.name, command]));

function nameOf(line: string): string {
  const [first, second] = line.split(' ');
  return BY_NAME.has(`${first}|${second}`) ? `${first}|${second}` : first!;
}

const rig = await SecuredRig.formed();
await rig.admin.lines('SET k 1 EX 100000', 'CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 10000');

/** The stored records, including the users, and what a command could change about the node or another client. */
async function state(): Promise<unknown> {
  const [config, name, oldestSlow, calls] = await rig.admin.lines(
    'CONFIG GET *',
    'CLIENT GETNAME',
    'SLOWLOG GET -1',
    'INFO commandstats',
  );
  return {
    stored: [...rig.cluster.disk('a').content]
      .filter(([key]) => !key.startsWith(BOOKKEEPING_PREFIX))
      .map(([key, value]) => [key, Buffer.from(value).toString('hex')]),
    config,
    name,
    oldestSlow: oldestSlow!.slice(oldestSlow!.lastIndexOf('[:')),
    hasStatistics: calls!.includes('cmdstat_set:calls=1,'),
    isRunning: rig.cluster.isRunning('a'),
  };
}

t.test('every command and subcommand is classified once', async (t) => {
  // A container that needs a subcommand never runs itself.
  const runnable = [...BY_NAME].filter(([, { table, arity }]) => table === undefined || arity === -1);
  t.strictSame(
    [...BEFORE_LOGIN, ...HARMLESS, ...SUBSCRIBING, ...WRITES, ...ADMINISTRATIVE].map(nameOf).sort(),
    runnable.map(([name]) => name).sort(),
  );
  const inCategory = (category: permissions.Category) =>
    [...BY_NAME.keys()].filter((name) => BY_NAME.get(name)!.permission.categories.includes(category)).sort();
  t.strictSame(inCategory('write'), WRITES.map(nameOf).sort());
  t.strictSame(inCategory('admin'), ADMINISTRATIVE.map(nameOf).sort());
});

t.test('the permissions of the other protocols agree with the table', async (t) => {
  const constants = Object.values(permissions).filter((value) => 'categories' in value);
  for (const permission of new Set([...constants, ...Object.values(permissions.OF_OPERATION)])) {
    const expected = permissions.OWN_PERMISSIONS.includes(permission) ? undefined : permission;
    t.strictSame(BY_NAME.get(permission.name)?.permission, expected, permission.name);
  }
});

t.test('without a login, only the login commands run', async (t) => {
  const [client, before] = [await rig.connect(), await state()];
  const lines = [...HARMLESS, ...SUBSCRIBING, ...WRITES, ...ADMINISTRATIVE];
  const replies = await rig.pipeline(client, ...lines);
  for (const [i, line] of lines.entries())
    t.matchStrict(replies[i], /^-(EXECABORT .*: )?NOAUTH Authentication required\.$/, line);
  t.matchStrict(await rig.pipeline(client, ...BEFORE_LOGIN), [
    /^-WRONGPASS/,
    /^-NOAUTH HELLO/,
    '+RESET',
    '+OK',
  ]);
  t.strictSame(await state(), before);
});

t.test(
  'a read-only user is refused every write and every administrative command, also in MULTI',
  async (t) => {
    const [client, before] = [await rig.user('reader', READ_ONLY), await state()];
    for (const line of [...WRITES, ...ADMINISTRATIVE]) {
      const refusal = `-NOPERM this user has no permissions to run the '${nameOf(line)}' command`;
      t.strictSame(
        await rig.pipeline(client, line, 'MULTI', line, 'EXEC'),
        [refusal, '+OK', refusal, '-EXECABORT Transaction discarded because of previous errors.'],
        line,
      );
    }
    t.strictSame(await state(), before);
  },
);

t.test('a user with every command but only read access to keys cannot write', async (t) => {
  const [client, before] = [await rig.user('viewer', '%R~* +@all'), await state()];
  for (const line of WRITES) t.matchStrict(await client.lines(line), [/^-NOPERM .* keys/], line);
  t.strictSame(await state(), before);
});

t.test('the commands outside @write and @admin change nothing', async (t) => {
  const [client, before] = [await rig.user('other', '~* &* +@all -@write -@admin'), await state()];
  for (const line of [...HARMLESS, ...SUBSCRIBING])
    t.notMatch((await client.lines(line))[0], /^-(NOPERM|NOAUTH|ERR (wrong number|syntax|unknown))/, line);
  t.strictSame(await state(), before);
});
