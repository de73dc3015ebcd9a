/** What `npm run bench -- collections` has measured, and its report. */
import type { CollectionType } from '../../../src/collections/collection.js';
import { duration, grouped, textTable } from '../../harness/table.js';
import { shown } from '../compare/report.js';
import { environmentLine } from '../throughput/report.js';
import type { Environment } from '../throughput/result.js';
import type { CollectionsSettings } from './options.js';

/** Version of the saved form. */
export const COLLECTIONS_FORMAT = 1;

export interface Cost {
  /** The median time from sending a command, or a whole pipeline, to its last reply. */
  readonly latencyUs: number;
  /** Of all nodes together, per command; null where the system does not say. */
  readonly cpuUs: number | null;
}

export interface Costs {
  readonly sequential: Cost;
  readonly pipelined: Cost;
}

export interface CollectionResult {
  readonly type: CollectionType;
  readonly elements: number;
  /** The stored size on one replica. */
  readonly bytes: number;
  readonly read: Costs;
  readonly write: Costs;
}

export interface AppendResult extends Costs {
  readonly transaction: Cost;
}

export interface CollectionsResult {
  readonly format: typeof COLLECTIONS_FORMAT;
  readonly command: 'collections';
  readonly environment: Environment;
  readonly settings: CollectionsSettings;
  readonly collections: readonly CollectionResult[];
  readonly appends: AppendResult;
}

export function formatCollections({
  environment,
  settings,
  collections,
  appends,
}: CollectionsResult): string {
  const { fsync, depth, durationS, appendBytes } = settings;
  const tableOf = (title: string, kind: 'read' | 'write') =>
    textTable([
      [title, 'elements', 'bytes', 'latency', 'CPU/command', `pipeline of ${depth}`, 'CPU/command'],
      ...collections.map(({ type, elements, bytes, [kind]: { sequential, pipelined } }) => [
        type,
        grouped(elements),
        grouped(bytes),
        ...cellsOf(sequential),
        ...cellsOf(pipelined),
      ]),
    ]);
  const lines = [
    environmentLine(environment),
    `3 nodes, fsync ${fsync}, one connection, ${durationS} s per figure; median latency, CPU of all nodes together`,
    '',
    ...tableOf('write', 'write'),
    '',
    ...tableOf('point read', 'read'),
    '',
    ...textTable([
      [`APPEND to ${grouped(appendBytes)} bytes`, 'latency', 'CPU/command'],
      ['one', ...cellsOf(appends.sequential)],
      [`${depth} pipelined`, ...cellsOf(appends.pipelined)],
      [`${depth} in MULTI`, ...cellsOf(appends.transaction)],
    ]),
  ];
  return `${lines.join('\n')}\n`;
}

function cellsOf({ latencyUs, cpuUs }: Cost): string[] {
  return [duration(latencyUs), shown(cpuUs, duration)];
}
