/**
 * Reserves loopback ports for the servers that benchmarks and tests start.
 *
 * A port must stay available while its server starts or restarts, so probing it once is not enough. A process reserves a block
 * of ports by listening on the block's first port until it exits, which excludes every other user of this module. All blocks lie
 * below the ephemeral range, so the kernel assigns none of their ports to an outgoing connection or to a listener on port 0.
 */
import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { CLUSTER_PORT_STEP, HTTP_PORT_STEP, isPortFree, takenPort } from '../../cli/dev/ports.ts';
import type { Address } from '../../src/ports/network.ts';

export const HOST = '127.0.0.1';
const FIRST_PORT = 11_000;
/** The ephemeral range starts at 32768 on Linux, and at 49152 on macOS and Windows. */
const END_PORT = 32_000;
const BLOCK_SIZE = 25;
const USABLE_PER_BLOCK = BLOCK_SIZE - 1;

/** The first port of each block. Two of three thousands are left for the HTTP and cluster ports that `kvd dev` derives from its base port. */
const BLOCKS = Array.from(
  { length: (END_PORT - FIRST_PORT) / BLOCK_SIZE },
  (_, i) => FIRST_PORT + i * BLOCK_SIZE,
).filter((port) => (port - FIRST_PORT) % (CLUSTER_PORT_STEP + HTTP_PORT_STEP) < HTTP_PORT_STEP);

/** The unassigned ports of each block that this process holds. */
const held: number[][] = [];

/** Reserves `count` consecutive ports and their `kvd dev` HTTP and cluster ports until this process exits. Resolves with the first. */
export async function freeBasePort(count: number): Promise<number> {
  if (count > USABLE_PER_BLOCK)
    throw new RangeError(`cannot reserve ${count} consecutive ports: the limit is ${USABLE_PER_BLOCK}`);
  let ports = held.find(({ length }) => length >= count);
  if (ports === undefined) {
    ports = await reserveBlock();
    held.push(ports);
  }
  return ports.splice(0, count)[0]!;
}

export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freeBasePort(1));
  return ports;
}

export async function freeAddress(): Promise<Address> {
  return `${HOST}:${await freeBasePort(1)}`;
}

export async function freeAddresses(count: number): Promise<Address[]> {
  return (await freePorts(count)).map((port) => `${HOST}:${port}`);
}

async function reserveBlock(): Promise<number[]> {
  // A random start makes it unlikely that a new cluster inherits the addresses of one that is still shutting down.
  const start = randomInt(BLOCKS.length);
  for (const lockPort of [...BLOCKS.slice(start), ...BLOCKS.slice(0, start)]) {
    const lock = await tryLock(lockPort);
    if (lock === undefined) continue;
    const first = lockPort + 1;
    if ((await isRangeFree(first)) && (await isRangeFree(first + HTTP_PORT_STEP)))
      return Array.from({ length: USABLE_PER_BLOCK }, (_, i) => first + i);
    lock.close();
  }
  throw new Error(`no block of ${BLOCK_SIZE} ports is free between ${FIRST_PORT} and ${END_PORT} on ${HOST}`);
}

function tryLock(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(undefined));
    server.listen(port, HOST, () => resolve(server.unref()));
  });
}

async function isRangeFree(basePort: number): Promise<boolean> {
  return (await takenPort({ host: HOST, basePort, count: USABLE_PER_BLOCK }, isPortFree)) === undefined;
}
