/**
 * What a member costs in clusters of different sizes: nothing of it may grow faster than the number of members. In each, one more joins,
 * and one dies and is removed.
 */
import { type Body, encodeBody } from '../../src/wire/body.ts';
import { RING } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';

export interface SizeResult {
  readonly members: number;
  readonly configurationBytes: number;
  /** The traffic and CPU time of one idle member, including its part of the emulated network. */
  readonly idleBytesPerSecond: number;
  readonly idleCpuMsPerSecond: number;
  /** In virtual time, until all data was where it belongs. */
  readonly joinMs: number;
  /** Until all others took it for dead, and from its removal until its data was with others. */
  readonly deathMs: number;
  readonly removalMs: number;
}

const IDLE_MS = 20_000;
const TIMEOUT_MS = 600_000;

export async function measureSize(members: number, seed: number): Promise<SizeResult> {
  const names = Array.from({ length: members }, (_, i) => `n${i + 1}`);
  const [first, last] = [names[0]!, names.at(-1)!];
  const cluster = new Cluster({ seed, nodes: names });
  let sentBytes = 0;
  cluster.network.onWrite = (_socket, bytes) => {
    sentBytes += bytes.length;
  };
  await cluster.until(cluster.start(first));
  await cluster.until(Promise.all(names.slice(1).map((name) => cluster.start(name))), TIMEOUT_MS);
  const took = async (condition: () => Promise<boolean>): Promise<number> => {
    const startMs = cluster.clock.monotonicMs();
    await cluster.eventually(condition, TIMEOUT_MS);
    return Math.round(cluster.clock.monotonicMs() - startMs);
  };
  const hasSettled = (count: number) => async (): Promise<boolean> => {
    const { move, members: known } = await cluster.status(first);
    return move === null && (known as unknown[]).length === count;
  };
  await took(hasSettled(members));
  await cluster.run(IDLE_MS);

  sentBytes = 0;
  const before = process.cpuUsage();
  await cluster.run(IDLE_MS);
  const { user, system } = process.cpuUsage(before);
  const perMember = (total: number): number => total / members / (IDLE_MS / 1000);
  const idleBytesPerSecond = Math.round(perMember(sentBytes));
  const idleCpuMsPerSecond = perMember((user + system) / 1000);
  const configurationBytes = encodeBody(await configOf(cluster, first)).length;

  cluster.add('late');
  await cluster.until(cluster.start('late'), TIMEOUT_MS);
  const joinMs = await took(hasSettled(members + 1));
  cluster.crash(last);
  const running = names.slice(0, -1);
  const deathMs = await took(async () => {
    for (const name of running) if (stateOf(await cluster.status(name), last) !== 'faulty') return false;
    return true;
  });
  await cluster.until(cluster.change(first, 'remove', { names: [last] }), TIMEOUT_MS);
  const removalMs = await took(hasSettled(members));
  return { members, configurationBytes, idleBytesPerSecond, idleCpuMsPerSecond, joinMs, deathMs, removalMs };
}

/** A line for each size, as soon as it is known. */
export async function printSizes(sizes: readonly number[], seed: number): Promise<void> {
  console.log(row(['members', 'configuration', 'idle, sent', 'idle, CPU', 'join', 'death seen', 'removal']));
  for (const size of sizes) {
    const result = await measureSize(size, seed);
    const { configurationBytes, idleBytesPerSecond, idleCpuMsPerSecond } = result;
    console.log(
      row([
        String(size),
        `${configurationBytes} B`,
        `${idleBytesPerSecond} B/s`,
        `${idleCpuMsPerSecond.toFixed(2)} ms/s`,
        ...[result.joinMs, result.deathMs, result.removalMs].map((ms) => `${(ms / 1000).toFixed(1)} s`),
      ]),
    );
  }
}

function row(cells: readonly string[]): string {
  return cells.map((cell) => cell.padStart(14)).join('');
}

async function configOf(cluster: Cluster, name: string): Promise<Body> {
  const client = cluster.client(name);
  const answer = await cluster.until(client.call(RING, {}));
  client.close();
  if (answer.kind !== 'result') throw new Error(`no configuration of ${name}`);
  const { live: _live, self: _self, ...config } = answer.body;
  return config;
}

function stateOf({ members }: Body, name: string): unknown {
  return (members as { name: string; state: string }[]).find((member) => member.name === name)?.state;
}
