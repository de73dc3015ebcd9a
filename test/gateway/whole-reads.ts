/** The ways in which a library, current or older, receives the whole value of the key `h`. */
import { latin1 } from '../../src/base/bytes.ts';
import type { KvClient } from '../../src/client/index.ts';
import type { Connection, Network } from '../../src/ports/network.ts';
import { type BackupRecord, unpackRecords } from '../../src/wire/backup-records.ts';

/** Renames a flag in all requests, so that a node ignores it. */
export function withoutDeclaration(flag: string, network: Network): Network {
  const renamed = (bytes: Uint8Array) =>
    Buffer.from(Buffer.from(bytes).toString('latin1').replaceAll(flag, 'x'.repeat(flag.length)), 'latin1');
  const renaming = (connection: Connection): Connection => {
    const write = connection.write.bind(connection);
    return Object.assign(connection, {
      write: (bytes: Uint8Array) => write(renamed(bytes)),
      tryWrite: undefined,
    });
  };
  return {
    listen: (...args) => network.listen(...args),
    connect: (address, handler, onConnect) =>
      network.connect(address, handler, (connection) => onConnect(renaming(connection))),
  };
}

export async function all<T>(items: AsyncIterable<T>, limit = Infinity): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) if (found.push(item) === limit) break;
  return found;
}

export async function backUp(client: KvClient, name: string): Promise<BackupRecord[]> {
  const [backup, records] = [await client.beginBackup(), [] as BackupRecord[]];
  try {
    for (let cursor: Uint8Array | undefined; ;) {
      const page = await backup.page(cursor, new AbortController().signal);
      records.push(...unpackRecords(page.records).filter(({ key }) => latin1(key) === name));
      cursor = page.cursor;
      if (cursor === undefined) return records;
    }
  } finally {
    await backup.end(false);
  }
}

export const VALUES = { prefix: 'h', values: true, anyType: true };
export const WHOLE_READS = [
  (c: KvClient) => c.getAny('h'),
  (c: KvClient) => c.transaction((tx) => tx.getAny('h')),
  async (c: KvClient) => (await all(c.scan(VALUES)))[0],
  async (c: KvClient) => (await all(c.list(VALUES)))[0],
  async (c: KvClient) => (await all(c.watch('h'), 1))[0],
];
