/** Loopback ports for tests of real servers. Tests and benchmarks share one allocator, because they run side by side. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { HOST } from '../../bench/servers/free-ports.ts';
import { isPortFree } from '../../cli/dev/ports.ts';

export { freeAddresses, freeBasePort, freePorts, HOST } from '../../bench/servers/free-ports.ts';

/** Whether the port can be listened on now. */
export function isFree(port: number): Promise<boolean> {
  return isPortFree(HOST, port);
}

/** Takes a port; 0 for any free one. */
export async function listen(port: number): Promise<Server> {
  const server = createServer();
  server.listen(port, HOST);
  await once(server, 'listening');
  return server;
}

export async function close(server: Server): Promise<void> {
  const closed = once(server, 'close');
  server.close();
  await closed;
}
