/** How each tool is run: the data that it starts with, the point at which the fault begins, and what the application does meanwhile. */
import { readFile, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { isClient } from '../../../cli/dev/proxy/dialler.ts';
import type { Program } from '../../process/program.ts';
import type { Trigger } from '../../support/fault-proxy.ts';
import { requestsTo, toPeersOf } from '../faults.ts';
import { type Application, KEY, type Side, VALUE, type Write } from './application.ts';
import { REDIS } from './faults.ts';

export interface Stage {
  readonly application: Application;
  readonly victim: string;
  readonly entry: string;
  readonly redisUrl: string;
  /** A path that does not exist yet. */
  readonly file: string;
  kvcli(...args: string[]): Program;
  /** Waits for the tool's exit. */
  succeeds(tool: Program): Promise<boolean>;
  /** Begins the fault at the trigger, or at a lower count. A timer would miss a fast tool, and precede a slow one. */
  faultBy(latest: Trigger): void;
  when(trigger: Trigger, action: () => void): void;
}

interface Scenario {
  /** Must equal the model whatever the tool reports. */
  readonly source?: Side;
  /** Must equal the model if the tool reports success. */
  readonly target: Side;
  readonly usesRedis: boolean;
  /** How often the fault hits the node that the tool is given. */
  readonly faultyEntryShare: number;
  /** Starts with empty stores. @returns whether the tool reported success. */
  run(stage: Stage): Promise<boolean>;
}

/** Spreads the keys over many chunks. */
const FEW_AT_ONCE = ['--concurrency', '16'];
const WAVES = 3;
const WAVE_INTERVAL_MS = 400;
const BUSY_KEYS = 4;
const BUSY_INTERVAL_MS = 50;

const IMPORT = { source: 'redis', target: 'cluster', usesRedis: true, faultyEntryShare: 0.25 } as const;
const EXPORT = { source: 'cluster', target: 'redis', usesRedis: true, faultyEntryShare: 0.5 } as const;
const CLUSTER_ONLY = { target: 'cluster', usesRedis: false, faultyEntryShare: 0.5 } as const;

const TABLE = {
  import: { ...IMPORT, run: importRedis },
  'import-file': { ...CLUSTER_ONLY, run: importFile },
  'import-follow': {
    ...IMPORT,
    run: (stage: Stage) => follow(stage, ['import'], 'redis', duringImport(stage)),
  },
  export: { ...EXPORT, run: exportRedis },
  'export-file': { ...EXPORT, usesRedis: false, run: exportFile },
  'export-follow': {
    ...EXPORT,
    run: (stage: Stage) => follow(stage, ['export'], 'cluster', duringExport(stage)),
  },
  'export-follow-replace': {
    ...EXPORT,
    run: (stage: Stage) => follow(stage, ['export', '--replace'], 'cluster', duringExport(stage)),
  },
  restore: { ...CLUSTER_ONLY, run: (stage: Stage) => restore(stage, false) },
  'restore-overwrite': { ...CLUSTER_ONLY, run: (stage: Stage) => restore(stage, true) },
  flush: { ...CLUSTER_ONLY, run: flush },
};

export type ToolName = keyof typeof TABLE;
export const SCENARIOS: Readonly<Record<ToolName, Scenario>> = TABLE;
export const TOOL_NAMES = Object.keys(TABLE) as ToolName[];

async function importRedis(stage: Stage): Promise<boolean> {
  const { application } = stage;
  await application.write(application.changes(), 'cluster');
  await application.write(application.allKeys(), 'redis', 'model');
  stage.faultBy(duringImport(stage));
  return stage.succeeds(stage.kvcli('import', stage.redisUrl, ...FEW_AT_ONCE));
}

/** Each key has two lines, and the second must win. */
async function importFile(stage: Stage): Promise<boolean> {
  const { application, file } = stage;
  const writes = [...application.plainStrings(), ...application.plainStrings()];
  const lines = writes.map(
    ({ database: db, command: [, key, value] }) => `${JSON.stringify({ db, type: 'string', key, value })}\n`,
  );
  await writeFile(file, lines);
  await application.write(writes, 'model');
  stage.faultBy(duringImport(stage));
  return stage.succeeds(stage.kvcli('import', file, ...FEW_AT_ONCE));
}

async function exportRedis(stage: Stage): Promise<boolean> {
  const { application } = stage;
  await application.write(application.changes(), 'redis');
  await application.write(application.allKeys(), 'cluster', 'model');
  stage.faultBy(duringExport(stage));
  return stage.succeeds(stage.kvcli('export', stage.redisUrl, '--replace', ...FEW_AT_ONCE));
}

/** The application loads the file into Redis, where it is compared. */
async function exportFile(stage: Stage): Promise<boolean> {
  const { application, file } = stage;
  await application.write(application.plainStrings(), 'cluster', 'model');
  stage.faultBy({ route: () => true, text: KEY, count: 50 });
  if (!(await stage.succeeds(stage.kvcli('export', file)))) return false;
  const lines = (await readFile(file, 'utf8')).split('\n').filter((line) => line !== '');
  const writes = lines.map((line): Write => {
    const { db = 0, key, value } = JSON.parse(line);
    return { database: db, command: ['SET', key, value] };
  });
  await application.write(writes, 'redis');
  return true;
}

/** The fault meets the copies of one wave of writes, which later waves make obsolete. */
async function follow(stage: Stage, command: string[], source: Side, trigger: Trigger): Promise<boolean> {
  const { application } = stage;
  await application.write(application.changes(), source, 'model');
  const tool = stage.kvcli(...command, stage.redisUrl, '--follow', '--json');
  await tool.says(/"event":"ready"/);
  stage.faultBy(trigger);
  for (let wave = 0; wave < WAVES; wave++) {
    if (wave > 0) await sleep(WAVE_INTERVAL_MS);
    await application.write(wave === 0 ? application.allKeys() : application.changes(), source, 'model');
  }
  await tool.feed('finish\n');
  return stage.succeeds(tool);
}

async function restore(stage: Stage, overwrites: boolean): Promise<boolean> {
  const { application, file } = stage;
  await application.write(application.allKeys(), 'cluster', 'model');
  const backup = stage.kvcli('backup', file);
  if (!(await stage.succeeds(backup))) throw new Error(`the backup failed without a fault\n${backup.tail()}`);
  if (overwrites) await application.write(application.changes(), 'cluster');
  else await application.clear('cluster');
  stage.faultBy({ route: (_, to) => to === stage.victim, text: VALUE, count: 20 });
  return stage.succeeds(stage.kvcli('restore', file, ...(overwrites ? ['--overwrite'] : [])));
}

/** Atomic operations keep some sets busy, and must not carry their old members past the flush. */
async function flush(stage: Stage): Promise<boolean> {
  const { application } = stage;
  const onBusyKeys = (name: string, member: string) =>
    Array.from(
      { length: BUSY_KEYS },
      (_, i): Write => ({ database: 0, command: [name, `busy:${i}`, member] }),
    );
  await application.write([...application.allKeys(), ...onBusyKeys('SADD', 'old')], 'cluster');
  const command = { route: requestsTo(stage.entry), text: 'FLUSHALL', count: 1 };
  stage.when(command, () => stage.faultBy({ route: toPeersOf(stage.entry), count: 8 }));
  const tool = stage.kvcli('redis', '--timeout', '10s', 'FLUSHALL');
  const keepBusy = async () => {
    while (tool.exit === undefined)
      for (const name of ['SADD', 'SREM']) {
        await application.write(onBusyKeys(name, 'new'), 'cluster');
        await sleep(BUSY_INTERVAL_MS);
      }
  };
  const [isSuccess] = await Promise.all([stage.succeeds(tool), keepBusy()]);
  return isSuccess;
}

/** The fault meets a write to the cluster, or a read from Redis. A node receives only its share of the keys. */
function duringImport({ victim }: Stage): Trigger {
  return { route: requestsTo(victim), text: victim === REDIS ? KEY : VALUE, count: 5 };
}

/** The fault meets a read from the cluster, or a write to Redis. */
function duringExport({ victim }: Stage): Trigger {
  if (victim === REDIS) return { route: requestsTo(REDIS), text: VALUE, count: 100 };
  return { route: (from, to) => isClient(from) && to !== REDIS, text: KEY, count: 100 };
}
