/** An example of every Redis command. */
import { COMMANDS } from '../../../src/gateway/redis/commands/all.ts';
import { COLLECTION_EXAMPLES } from '../../support/collection-examples.ts';

/** Each example is valid, so that only the access check can stop it. */
const examples = (text: string): string[] => text.trim().split(/\s*[,\n]\s*/);

const onCollections = (isRead: boolean): string[] =>
  COLLECTION_EXAMPLES.filter(({ command }) => (command.access === 'read') === isRead).map(({ line }) => line);

export const BEFORE_LOGIN = examples('auth nobody wrong, hello 2, reset, quit');

/** They change nothing but their own connection. */
export const HARMLESS = examples(`
  get k, mget k, strlen k, getrange k 0 1, substr k 0 1, getbit k 0, bitcount k, bitpos k 1, exists k, touch k, type k
  ttl k, pttl k, expiretime k, pexpiretime k, object encoding k, object help, memory usage k, memory help, xgroup help, xinfo help
  dump k, pfcount new, lcs k other, sort_ro new, object freq k, object idletime k, module help
  scan 0, keys *, randomkey, dbsize, watch k, multi, exec, discard, unwatch
  ping, echo x, select 0, readonly, readwrite, asking, info, time, wait 0 0, bitfield_ro k get u8 0
  client id, client getname, client setname x, client setinfo lib-name x, client info, client reply on
  client tracking on optin, client caching yes, client getredir, client trackinginfo,
  client no-touch on, client help, latency help, slowlog help, config help
  acl cat, acl whoami, acl genpass, acl help
  command, command count, command info get, command docs get, command list, command getkeys get k, command help
  cluster info, cluster nodes, cluster slots, cluster shards, cluster links, cluster myid, cluster myshardid, cluster keyslot k
  cluster countkeysinslot 0, cluster getkeysinslot 0 1, cluster help
  eval return 0, evalsha x 0, eval_ro return 0, evalsha_ro x 0
  script load return, script exists x, script flush, script kill, script help
  fcall f 0, fcall_ro f 0, function list, function stats, function kill, function help
  publish c m, spublish c m, unsubscribe c, punsubscribe c, sunsubscribe c
  pubsub channels, pubsub numsub c, pubsub numpat, pubsub shardchannels, pubsub shardnumsub c, pubsub help
  role, sentinel get-master-addr-by-name mymaster, sentinel master mymaster, sentinel masters, sentinel help
  sentinel sentinels mymaster, sentinel replicas mymaster, sentinel slaves mymaster
  quoral level 1 1, quoral pipeline strict, quoral multikey atomic, quoral tracking sync
  quoral get k R 1, quoral owners k, quoral status, quoral help`).concat(onCollections(true));

/** Harmless too, but a RESP2 connection can run little else afterwards. */
export const SUBSCRIBING = examples('subscribe c, psubscribe c, ssubscribe c');

const LIBRARY = "#!lua\tname=lib\nredis.register_function('f',function()end)";
/** A string, chosen so that its checksum is ASCII. */
export const PAYLOAD = '\x00\x0511936\x06\x00.Td0DVJG';

export const WRITES = examples(`
  set k 2, setnx new 2, setex k 9 2, psetex k 9000 2, getset k 2, mset k 2, incr k, decr k, incrby k 2, decrby k 2
  incrbyfloat k 2, append k 2, setrange k 0 2, getdel k, getex k persist, setbit k 0 1, bitfield k set u8 0 1
  del k, unlink k, expire k 9, pexpire k 9, expireat k 9, pexpireat k 9, persist k, flushall, flushdb
  delex k ifeq 1, delifeq k 1, move k 1, swapdb 0 1, function delete lib, function flush
  pfadd new a, pfmerge new, sort new store k, georadius new 0 0 1 m store k, georadiusbymember new a 1 m store k
  msetnx new 2, rename k new, renamenx k new, copy k new, bitop not new k, quoral set k 2 W 1`).concat(
  onCollections(false),
  `function load replace ${LIBRARY}`,
  `restore k 0 ${PAYLOAD} replace`,
);

export const ADMINISTRATIVE = examples(`
  client list, client kill type normal, client unblock 999, client no-evict on, debug sleep 0, shutdown, monitor
  latency latest, latency history command, latency reset, latency histogram, latency graph command, latency doctor
  slowlog get, slowlog len, slowlog reset, config get *, config set slowlog-max-len 1, config resetstat, config rewrite
  acl setuser reader +@all, acl getuser reader, acl deluser reader, acl list, acl users, acl dryrun reader get k
  acl log reset, acl save, acl load, module list`);

export const BY_NAME = new Map(COMMANDS.all().map((command) => [command.permission.name, command]));

export function nameOf(line: string): string {
  const [first, second] = line.split(' ');
  return BY_NAME.has(`${first}|${second}`) ? `${first}|${second}` : first!;
}
