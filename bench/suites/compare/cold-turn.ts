/** The loads of `compare cold`, and one turn of a load on one cluster. */
import type { Shell } from '../../harness/shell.ts';
import { growthPer } from '../../harness/statistics.ts';
import { LoadDriver } from '../../load/driver.ts';
import { Measurement } from '../../load/measurement.ts';
import { preloadOver } from '../../load/preload.ts';
import { type OperationSource, Workload } from '../../load/workload.ts';
import { cacheFiles, evictFiles } from '../../servers/page-cache.ts';
import { groupIo, preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import type { Contestant } from './contest.ts';

export const CONNECTIONS = 16;
export const PIPELINE = 16;
/** The hot keys fit in a record cache that holds a tenth of all keys. */
const KEYS_PER_HOT_KEY = 30;
/**
 * Reads bring evicted pages back, so the files are evicted again after each burst of one operation per this many keys. A page
 * holds about 25 small records, so nine reads in ten still reach the disk.
 */
const KEYS_PER_BURST_OPERATION = 100;
/** Longer than a server's request timeout. */
const DRAIN_MS = 10_000;

export interface ColdLoad {
  readonly name: string;
  readonly workload: 'get' | 'set';
  /** Where the records are: in the record cache, in the page cache, or only on the disk. */
  readonly place: 'hot' | 'cached' | 'evicted';
}

export function coldLoads(workload: ColdLoad['workload']): ColdLoad[] {
  return [
    { name: `hot ${workload}`, workload, place: 'hot' },
    { name: `cold ${workload}, files cached`, workload, place: 'cached' },
    { name: `cold ${workload}, files evicted`, workload, place: 'evicted' },
  ];
}

/** Costs are those of all nodes per operation, and null if unknown. */
export interface ColdTurn {
  readonly operations: number;
  /** By code. */
  readonly errors: Readonly<Record<string, number>>;
  readonly cpuUs: number | null;
  /** Of files and sockets. */
  readonly readCalls: number | null;
  readonly diskBytes: number | null;
}

export interface ColdStore extends Contestant {
  readonly directories: readonly string[];
}

interface TurnSettings {
  readonly keys: number;
  readonly seed: number;
  readonly durationS: number;
}

/** The costs include the pauses for eviction, so that they cover the background work that the operations cause. */
export async function measureColdTurn(
  store: ColdStore,
  { workload, place }: ColdLoad,
  settings: TurnSettings,
  { clock }: Shell,
): Promise<ColdTurn> {
  const { directories, pids } = store;
  const keys = place === 'hot' ? Math.ceil(settings.keys / KEYS_PER_HOT_KEY) : settings.keys;
  const isEvicted = place === 'evicted';
  await (isEvicted ? evictFiles : cacheFiles)(directories);
  // A write puts its record into the cache of every replica.
  if (place === 'hot') await preloadOver(() => store.connect(CONNECTIONS, PIPELINE, 'set'), keys, clock);

  const connections = await store.connect(CONNECTIONS, PIPELINE, workload);
  const tally = new Measurement();
  const endMs = clock.monotonicMs() + settings.durationS * 1000;
  // On a slow machine, a short turn can pass without any success.
  const isOver = () => clock.monotonicMs() >= (tally.operations > 0 ? endMs : endMs + DRAIN_MS);
  const source = new Burst(new Workload({ workload, keys, seed: settings.seed }), isOver);
  const driver = new LoadDriver({ clock, connections, source, tally });
  const sample = () => ({
    cpuUs: preciseGroupCpuUs(pids),
    readCalls: groupIo(pids, 'syscr'),
    diskBytes: groupIo(pids, 'read_bytes'),
  });
  const runBurst = async () => {
    source.left = isEvicted ? Math.ceil(keys / KEYS_PER_BURST_OPERATION) : Number.POSITIVE_INFINITY;
    driver.start();
    if (!(await driver.idle(settings.durationS * 1000 + 2 * DRAIN_MS)))
      throw new Error('the load did not end');
  };
  try {
    const before = sample();
    tally.begin(clock.monotonicMs());
    await runBurst();
    while (clock.monotonicMs() < endMs) {
      await evictFiles(directories);
      await runBurst();
    }
    const after = sample();
    const { operations } = tally;
    const cost = (name: keyof typeof before) => growthPer(before[name], after[name], operations);
    const errors = Object.fromEntries(tally.errors);
    return {
      operations,
      errors,
      cpuUs: cost('cpuUs'),
      readCalls: cost('readCalls'),
      diskBytes: cost('diskBytes'),
    };
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** Ends after `left` operations, or once the turn is over. */
class Burst implements OperationSource {
  left = 0;
  readonly #source: OperationSource;
  readonly #isOver: () => boolean;

  constructor(source: OperationSource, isOver: () => boolean) {
    this.#source = source;
    this.#isOver = isOver;
  }

  get kind() {
    return this.#source.kind;
  }

  get key(): number {
    return this.#source.key;
  }

  advance(): boolean {
    return this.left-- > 0 && !this.#isOver() && this.#source.advance();
  }
}
