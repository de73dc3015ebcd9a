import type { RingView } from '../../src/client/index.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import type { Log } from '../../src/ports/log.ts';
import type { StorageEngine } from '../../src/ports/storage-engine.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { buildRing, type Ring } from '../../src/ring/ring.ts';
import { openEngine } from '../../src/server/open-engine.ts';
import { hintRange, keyOfEngineKey, slotOfEngineKey, slotRange } from '../../src/storage/keyspace.ts';
import { checkRecord, isTombstone } from '../../src/version/record.ts';
import { IS_FULL } from '../support/long.ts';
import type { RealCluster } from '../support/real-cluster.ts';
import { until } from './program.ts';

const CHUNK = 1000;
const DIFFERENCES_SHOWN = 10;
const SILENT: Log = { level: 'error', debug() {}, info() {}, warn() {}, audit() {}, error() {} };
/** Each pair of nodes is compared every 20 s or so with five of them; what differs is compared once more. */
const IN_SYNC_MS_MAX = 120_000;

/** What the directories of all nodes hold together. */
export interface DataComparison {
  /** Different keys. */
  readonly keys: number;
  /** Of these, the deleted ones. */
  readonly tombstones: number;
  /** Tombstones that some replicas have collected and others not yet. */
  readonly halfCollected: number;
  /** Hints that were never sent, over all nodes. */
  readonly hints: number;
  /** What is not as it should be, in words; the first few. */
  readonly problems: readonly string[];
}

interface Round {
  readonly at: number;
  readonly peer: string;
  readonly slotsDiffering: number;
  readonly problem: string | null;
}

/**
 * Waits until every node serves, none has a hint for another, and each pair of nodes that share slots has compared them
 * since this was called, and found no difference. Nothing may be writing.
 * @param asksToCompare saves waiting until they compare by themselves, which takes up to a minute.
 * @returns how long that took, in ms.
 */
export async function untilInSync(cluster: RealCluster, { asksToCompare = !IS_FULL } = {}): Promise<number> {
  const startMs = performance.now();
  const sinceMs = Date.now();
  const names = cluster.nodes.map(({ name }) => name).sort();
  const differing = new Set(names.flatMap((a) => names.filter((b) => a < b).map((b) => pairOf(a, b))));
  const client = await cluster.client();
  const isInSync = async (): Promise<true> => {
    for (const name of names) {
      if (asksToCompare) {
        const { peers, problems, slotsDiffering } = await client.repair(name);
        const areEqual = slotsDiffering === 0 && problems.length === 0;
        if (areEqual) for (const peer of peers) differing.delete(pairOf(name, peer));
      }
      const status = await cluster.status(name);
      const { lastRound, slots } = status.antiEntropy as {
        lastRound: Round | null;
        slots: { divergent: number; unbuilt: number };
      };
      const { loaded, hints } = status.hints as { loaded: boolean; hints: number };
      if (lastRound !== null && lastRound.at > sinceMs && lastRound.problem === null) {
        const pair = pairOf(name, lastRound.peer);
        if (lastRound.slotsDiffering === 0) differing.delete(pair);
        else differing.add(pair);
      }
      if (status.state !== 'serving') throw new Error(`${name} is ${status.state}`);
      if (!loaded || hints > 0) throw new Error(`${name} has ${hints} hints`);
      if (slots.divergent + slots.unbuilt > 0) throw new Error(`${name}: ${JSON.stringify(slots)}`);
    }
    if (differing.size > 0) throw new Error(`not compared, or different: ${[...differing].join(', ')}`);
    return true;
  };
  await until('all nodes are in sync', isInSync, IN_SYNC_MS_MAX);
  return performance.now() - startMs;
}

/** Reads the directories of nodes, all of which have stopped, and compares every record at all of its owners. */
export async function compareData(cluster: RealCluster, config: RingView): Promise<DataComparison> {
  const hasher = await loadKeyHasher();
  const ring = buildRing(config.members, config.replicas, hasher);
  const records = new Map<string, Map<number, Buffer>>();
  const problems: string[] = [];
  let hints = 0;
  for (const [index, { name }] of config.members.entries()) {
    const { data } = cluster.node(name);
    const { engine } = await openEngine({ storage: 'auto', data }, new SystemClock(), SILENT);
    await engine.open();
    hints += (await entriesOf(engine, hintRange())).length;
    for (const { key, value } of await entriesOf(engine, slotRange())) {
      const id = key.toString('latin1');
      const holders = records.get(id) ?? new Map<number, Buffer>();
      records.set(id, holders.set(index, value));
      hasher.hash(keyOfEngineKey(key));
      if (!checkRecord(value, hasher.lo)) problems.push(`${name} holds a damaged ${show(id)}`);
    }
    await engine.close();
  }
  let tombstones = 0;
  let halfCollected = 0;
  for (const [id, holders] of records) {
    const [first] = holders.values();
    const isDeleted = isTombstone(first!);
    if (isDeleted) tombstones++;
    const problem = problemOf(id, holders, ring);
    if (problem === 'missing' && isDeleted) halfCollected++;
    else if (problem !== undefined) problems.push(`${show(id)} ${describe(problem, holders, config)}`);
  }
  return {
    keys: records.size,
    tombstones,
    halfCollected,
    hints,
    problems: problems.slice(0, DIFFERENCES_SHOWN),
  };
}

/** How many records a directory has, whose node has ended. */
export async function countRecords(data: string): Promise<number> {
  const { engine } = await openEngine({ storage: 'auto', data }, new SystemClock(), SILENT);
  await engine.open();
  const { length } = await entriesOf(engine, slotRange());
  await engine.close();
  return length;
}

/** Stops all nodes cleanly, and compares what is in their directories. */
export async function stopAndCompare(cluster: RealCluster, config: RingView): Promise<DataComparison> {
  await Promise.all(cluster.nodes.map((node) => node.end('SIGTERM')));
  return compareData(cluster, config);
}

function problemOf(id: string, holders: ReadonlyMap<number, Buffer>, ring: Ring): string | undefined {
  const owners = ring.owners(slotOfEngineKey(Buffer.from(id, 'latin1')));
  if ([...holders.keys()].some((index) => !owners.includes(index))) return 'is where it does not belong';
  const [first, ...others] = holders.values();
  if (others.some((record) => !record.equals(first!))) return 'is not the same everywhere';
  return holders.size < owners.length ? 'missing' : undefined;
}

function describe(problem: string, holders: ReadonlyMap<number, Buffer>, { members }: RingView): string {
  const each = [...holders].map(
    ([index, record]) => `${members[index]!.name}: ${record.toString('hex', 4, 17)}`,
  );
  return `${problem}: ${each.join(', ')}`;
}

async function entriesOf(
  engine: StorageEngine,
  range: Parameters<StorageEngine['iterate']>[0],
): Promise<{ key: Buffer; value: Buffer }[]> {
  const iterator = engine.iterate(range);
  const all: { key: Buffer; value: Buffer }[] = [];
  for (;;) {
    const some = await iterator.next(CHUNK);
    if (some.length === 0) break;
    for (const [key, value] of some) all.push({ key: Buffer.from(key), value: Buffer.from(value) });
  }
  await iterator.close();
  return all;
}

function show(id: string): string {
  const bytes = Buffer.from(id, 'latin1');
  return `"${Buffer.from(keyOfEngineKey(bytes))}" in slot ${slotOfEngineKey(bytes)}`;
}

function pairOf(a: string, b: string): string {
  return a < b ? `${a}–${b}` : `${b}–${a}`;
}
