/** Runs kvcli against a fake cluster, as the shell would. */
import { PassThrough, Readable } from 'node:stream';
import { runKvcli, type World } from '../../cli/kvcli-main.ts';
import type { Network } from '../../src/ports/network.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { FakeRedis } from './fake-redis.ts';
import { MemoryOutput } from './memory-output.ts';

export interface RunOptions {
  readonly client?: FakeClient;
  readonly isTerminal?: boolean;
  /** An array gives the chunks in which the input arrives. */
  readonly input?: string | Uint8Array | readonly Uint8Array[];
  /** Instead of `input`. */
  readonly stream?: World['input'];
  readonly env?: Record<string, string>;
  /** Instead of a connection. */
  readonly connectError?: Error;
  readonly output?: MemoryOutput;
  readonly signal?: AbortSignal;
  /** For commands of Redis; without it, every one ends the connection. */
  readonly network?: Network;
}

export interface RunResult {
  /** The database that kvcli connected to, if it named one. */
  readonly db: number | undefined;
  readonly zone: string | undefined;
  readonly exitCode: number;
  readonly output: MemoryOutput;
  readonly client: FakeClient;
  /** What was connected to. */
  readonly hosts: readonly string[];
}

export async function kvcli(args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const clock = options.client?.clock ?? new AutoClock();
  const client = options.client ?? new FakeClient(clock);
  const output = options.output ?? new MemoryOutput(options.isTerminal);
  const network = options.network ?? new FakeRedis(() => null);
  let hosts: readonly string[] = [];
  let db: number | undefined;
  let zone: string | undefined;
  const exitCode = await runKvcli(args, {
    connect: async (addresses, connectOptions) => {
      hosts = addresses;
      ({ db, zone } = connectOptions);
      if (options.connectError !== undefined) throw options.connectError;
      client.isClosed = false;
      return client;
    },
    network: () => network,
    shares: async (members) => members.map((_, i) => (i + 1) / ((members.length * (members.length + 1)) / 2)),
    output,
    clock,
    env: options.env ?? {},
    input: options.stream ?? Readable.from([options.input ?? []].flat().map((chunk) => Buffer.from(chunk))),
    terminal: new PassThrough(),
    signal: options.signal ?? new AbortController().signal,
  });
  return { exitCode, output, client, hosts, db, zone };
}
