/**
 * The Redis whose hit rate is the reference. It runs beside the cluster, because its LRU clock counts whole seconds: in a fast
 * replay it would evict at random. Its choice of victims ignores their size, so it gets values of one size and a capacity in keys.
 */
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { BatchConnection, textOf } from '../../protocols/batch-connection.ts';
import { REDIS, startRedis } from '../../servers/redis-group.ts';

/** Large enough that the clients' buffers, which count towards `maxmemory`, displace few keys. */
export const REFERENCE_VALUE = 'v'.repeat(1000);

export async function connect(address: Address, host: Host): Promise<BatchConnection> {
  const connection = host.closing(new BatchConnection(address, host.shell));
  await connection.open();
  return connection;
}

export class Reference {
  readonly address: Address;
  readonly #control: BatchConnection;

  private constructor(address: Address, control: BatchConnection) {
    this.address = address;
    this.#control = control;
  }

  static async start(dataParent: string, host: Host): Promise<Reference> {
    const address = await startRedis(await host.serverGroup(REDIS, dataParent), 0);
    const control = await connect(address, host);
    await control.call(['CONFIG', 'SET', 'appendonly', 'no']);
    await control.call(['CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru']);
    return new Reference(address, control);
  }

  async keys(): Promise<number> {
    return Number(textOf(await this.#control.call(['DBSIZE'])));
  }

  /** Sets `maxmemory` so that about this many keys fit. Each call corrects the error of the last. */
  async resize(capacity: number): Promise<void> {
    const [info, keys] = (await this.#control.send([['INFO', 'memory'], ['DBSIZE']])).map(textOf);
    const field = (name: string) => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info!)![1]);
    const fixedBytes = field('used_memory_startup') + field('mem_clients_normal');
    const bytesPerKey = (field('used_memory') - fixedBytes) / Math.max(1, Number(keys));
    await this.#control.call([
      'CONFIG',
      'SET',
      'maxmemory',
      `${Math.round(fixedBytes + capacity * bytesPerKey)}`,
    ]);
  }
}
