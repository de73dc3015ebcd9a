/** ioredis, for loads that are too varied for the load generator's own clients. */
import type { ChainableCommander, Redis } from 'ioredis';
import { type Address, splitAddress } from '../../src/ports/network.ts';
import type { Host } from '../harness/host.ts';

export type { Redis };

/** Imports the package on demand, to keep it out of the other suites' load generators. */
export async function loadIoredis(): Promise<typeof Redis> {
  return (await import('ioredis')).Redis;
}

/** The connection never resends a command, and closes at the end of the host's scope. */
export async function connectIoredis(address: Address, timeoutMs: number, host: Host): Promise<Redis> {
  const Redis = await loadIoredis();
  const client = new Redis({
    ...splitAddress(address),
    lazyConnect: true,
    enableReadyCheck: false,
    retryStrategy: null,
    commandTimeout: timeoutMs,
  });
  client.on('error', (error) => host.shell.say(`${address}: ${error.message}`));
  host.track({ stop: () => client.disconnect() });
  await client.connect();
  return client;
}

/** Sends a MULTI block or a pipeline, and returns its replies. @throws the first error among them. */
export async function execute(multi: ChainableCommander): Promise<unknown[]> {
  const replies = await multi.exec();
  if (replies === null) throw new Error('EXEC returned nil');
  return replies.map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
}
