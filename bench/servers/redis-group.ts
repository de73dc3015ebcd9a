/** Starts Redis for the comparison: a primary and two replicas on loopback, with append-only files. No configuration file is read. */

import { openRedis } from '../../cli/redis/connection.ts';
import { messageOf } from '../../src/base/errors.ts';
import type { Address } from '../../src/ports/network.ts';
import type { Shell } from '../harness/shell.ts';
import type { Fsync } from './cluster.ts';
import { freeAddress } from './free-ports.ts';
import type { ServerGroup } from './server-group.ts';
import type { Program } from './server-process.ts';

export const REPLICAS = 2;
const REPLY_TIMEOUT_MS = 2000;

export const REDIS: Program = {
  name: 'redis-server',
  versionPattern: /\bv=(\S+)/,
  installAdvice: 'install the package redis-server (called redis on some systems)',
};

const APPEND_FSYNC: Readonly<Record<Fsync, string>> = { always: 'always', everysec: 'everysec', never: 'no' };

/**
 * Returns the primary's address once all replicas follow it. With `always`, a server fsyncs before it sends a reply or, as a
 * replica, an acknowledgement. So `WAIT 1` then proves two fsyncs, also on the versions that lack `WAITAOF`.
 */
export async function startRedis(
  group: ServerGroup,
  { replicas = REPLICAS, fsync = 'always' }: { replicas?: number; fsync?: Fsync } = {},
): Promise<Address> {
  const log = ['--save', '', '--appendonly', 'yes', '--appendfsync', APPEND_FSYNC[fsync]];
  const primary = await addServer(group, log);
  const untilReply = (command: readonly string[], expected: string) =>
    group.untilReady(async () => {
      const reply = await replyTo(command, primary, group.shell);
      return reply === expected ? undefined : `${command.join(' ')} returned ${reply}`;
    });
  await untilReply(['PING'], 'PONG');
  for (let i = 0; i < replicas; i++) await addServer(group, [...log, '--replicaof', ...primary.split(':')]);
  // WAIT counts a replica only once it has caught up (https://redis.io/commands/wait).
  await untilReply(['WAIT', `${replicas}`, '100'], `${replicas}`);
  return primary;
}

async function addServer(group: ServerGroup, options: readonly string[]): Promise<Address> {
  const address = await freeAddress();
  const [host, port] = address.split(':');
  const listen = ['--bind', host!, '--port', port!];
  // By default the primary delays the first replica by 5 s, in case more replicas connect.
  const sync = ['--repl-diskless-sync-delay', '0'];
  await group.add(address, (data) => [...listen, '--dir', data, ...sync, ...options]);
  return address;
}

/** The reply as text, or the error message. */
export async function replyTo(command: readonly string[], address: Address, shell: Shell): Promise<string> {
  const { clock, network } = shell;
  const options = { clock, network, signal: new AbortController().signal, onPush() {} };
  const greeting = { greeting: command, timeoutMs: REPLY_TIMEOUT_MS };
  try {
    const { connection, reply } = await openRedis([address], greeting, options);
    connection.close();
    if (reply.type === 'integer') return `${reply.value}`;
    return 'bytes' in reply ? Buffer.from(reply.bytes).toString() : reply.type;
  } catch (error) {
    return messageOf(error);
  }
}

/** Names a server that is rewriting its append-only file; undefined if none is. */
export async function rewriteInProgress(group: ServerGroup): Promise<string | undefined> {
  for (const address of group.addresses) {
    const info = await replyTo(['INFO', 'persistence'], address, group.shell);
    if (/aof_rewrite_(in_progress|scheduled):1/.test(info)) return `${address} is rewriting its log`;
  }
  return undefined;
}
