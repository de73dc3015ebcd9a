/** Real Redis clients in Sentinel mode, with the settings of `cli/docs/failover.md`. */
import { type Address, splitAddress } from '../../../src/ports/network.ts';
import { loadIoredis } from '../../protocols/ioredis.ts';
import { SERVICE_NAME } from '../../servers/redis-sentinels.ts';

export interface SentinelClient {
  set(key: string, value: string): Promise<unknown>;
  mget(keys: string[]): Promise<(string | null)[]>;
  /** The reply to `INFO server`. */
  info(): Promise<string>;
  close(): Promise<void> | void;
}

/** Each imports its package on demand, to keep it out of the other suites' load generators. */
export const CLIENTS = { ioredis: openIoredis, 'node-redis': openNodeRedis };

async function openIoredis(sentinels: readonly Address[]): Promise<SentinelClient> {
  const Redis = await loadIoredis();
  const client = new Redis({
    name: SERVICE_NAME,
    sentinels: sentinels.map(splitAddress),
    connectTimeout: 1000,
    sentinelCommandTimeout: 1000,
    socketTimeout: 3000,
  });
  client.on('error', ignoreConnectionError);
  return {
    set: (key, value) => client.set(key, value),
    mget: (keys) => client.mget(keys),
    info: () => client.info('server'),
    close: () => client.disconnect(),
  };
}

async function openNodeRedis(sentinels: readonly Address[]): Promise<SentinelClient> {
  const { createSentinel } = await import('redis');
  const options = { pingInterval: 1000, socket: { connectTimeout: 1000, socketTimeout: 3000 } };
  const client = createSentinel({
    name: SERVICE_NAME,
    nodeClientOptions: options,
    sentinelClientOptions: options,
    sentinelRootNodes: sentinels.map(splitAddress),
  });
  client.on('error', ignoreConnectionError);
  await client.connect();
  return {
    set: (key, value) => client.set(key, value),
    mget: (keys) => client.mGet(keys),
    info: () => client.info('server'),
    close: () => client.destroy(),
  };
}

/** The kill causes these. Only the commands that fail count as errors. */
function ignoreConnectionError(): void {}
