/** One store under the load of `types`. Each key has one command in flight at a time, through a random server. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { BatchConnection, type CommandArgs, textOf } from '../../protocols/batch-connection.ts';
import { openEach } from '../../protocols/connection.ts';
import { groupWrittenBytes, preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import type { Data, Row } from './workloads.ts';

const WORKERS = 12;
const WAIT: CommandArgs = ['WAIT', '1', '2000'];

export interface Servers {
  readonly name: string;
  readonly addresses: readonly Address[];
  readonly pids: readonly number[];
  /** Its writes are followed by a WAIT for one replica. */
  readonly waits: boolean;
}

/** Totals of all servers, or their increase per operation. */
export interface Usage {
  readonly cpuUs: number;
  /** To files and sockets. */
  readonly writtenBytes: number;
}

export class Contender {
  readonly servers: Servers;
  operations = 0;
  readonly #host: Host;
  /** By worker and server. */
  readonly #connections: BatchConnection[][] = [];
  readonly #random = new SeededRandom(1);
  readonly #filled = new Set<Data>();

  static async connect(host: Host, servers: Servers): Promise<Contender> {
    const contender = new Contender(host, servers);
    const create = (address: Address) => host.closing(new BatchConnection(address, host.shell));
    for (let i = 0; i < WORKERS; i++)
      contender.#connections.push(await openEach(servers.addresses, servers.addresses.length, create));
    return contender;
  }

  private constructor(host: Host, servers: Servers) {
    this.#host = host;
    this.servers = servers;
  }

  usage(): Usage {
    const { pids } = this.servers;
    return {
      cpuUs: preciseGroupCpuUs(pids) ?? Number.NaN,
      writtenBytes: groupWrittenBytes(pids) ?? Number.NaN,
    };
  }

  async fill(data: Data): Promise<void> {
    if (this.#filled.has(data)) return;
    this.#filled.add(data);
    await this.#onWorkers(data, async (connections, keys) => {
      for (const key of keys) await this.#send(connections[0]!, data.fill(key), true);
    });
  }

  run({ commands, isWrite }: Row, data: Data, seconds: number): Promise<void> {
    const [{ clock }, random] = [this.#host.shell, this.#random];
    const endMs = clock.monotonicMs() + seconds * 1000;
    return this.#onWorkers(data, async (connections, keys) => {
      while (clock.monotonicMs() < endMs) {
        const [connection, key] = [
          connections[random.below(connections.length)]!,
          keys[random.below(keys.length)]!,
        ];
        await this.#send(
          connection,
          commands(key, random.below(data.count), this.operations++, data.count),
          isWrite,
        );
      }
    });
  }

  async #onWorkers(
    { name, size }: Data,
    work: (connections: BatchConnection[], keys: string[]) => Promise<void>,
  ): Promise<void> {
    const all = Array.from({ length: size.keys }, (_, i) => `${name}:${i}`);
    const workers = this.#connections.slice(0, all.length);
    await Promise.all(
      workers.map((connections, worker) =>
        work(
          connections,
          all.filter((_, i) => i % workers.length === worker),
        ),
      ),
    );
  }

  async #send(connection: BatchConnection, commands: CommandArgs[], isWrite: boolean): Promise<void> {
    const replies = await connection.send(isWrite && this.servers.waits ? [...commands, WAIT] : commands);
    const wrong = replies.find(({ type }) => type === 'error' || type === 'nil');
    if (wrong !== undefined)
      throw new Error(`${this.servers.name} replied to ${commands[0]![0]} with ${textOf(wrong)}`);
  }
}
