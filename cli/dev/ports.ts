/** Finds free TCP ports. The only reliable test is to listen on a port briefly. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

export type IsPortFree = (host: string, port: number) => Promise<boolean>;

export const PORT_MAX = 65_535;
/** A node's HTTP port is its main port plus this offset. */
export const HTTP_PORT_STEP = 1000;
/** Likewise for its port for Redis Cluster clients. */
export const CLUSTER_PORT_STEP = 2000;
const BASE_PORT_STEP = 100;
const BASE_PORTS_TRIED = 10;

export function isPortFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/** A port that the operating system chooses. */
export async function anyFreePort(host: string): Promise<number> {
  const server = createServer();
  await once(server.listen(0, host), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

/** The first port in the range that is in use, or undefined if all are free. */
export async function takenPort(
  range: { host: string; basePort: number; count: number },
  isFree: IsPortFree,
): Promise<number | undefined> {
  for (let port = range.basePort; port < range.basePort + range.count; port += 1) {
    if (!(await isFree(range.host, port))) return port;
  }
  return undefined;
}

/** A nearby base port whose whole range is free, or undefined if none was found. */
export async function freeBasePort(
  range: { host: string; basePort: number; count: number },
  isFree: IsPortFree,
): Promise<number | undefined> {
  for (let step = 1; step <= BASE_PORTS_TRIED; step += 1) {
    const basePort = range.basePort + step * BASE_PORT_STEP;
    if (basePort + range.count > PORT_MAX) return undefined;
    if ((await takenPort({ ...range, basePort }, isFree)) === undefined) return basePort;
  }
  return undefined;
}
