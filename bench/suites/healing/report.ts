/** The report of `healing` as text. */
import { grouped, table } from '../../harness/table.ts';
import type { Fsync } from '../../servers/cluster.ts';
import type { HealingSettings } from './bench.ts';
import type {
  AntiEntropyResult,
  CpuResult,
  DeletesResult,
  HealingResult,
  HintsResult,
  IdleResult,
  TreesResult,
} from './result.ts';

/** The result of a full repair. */
type Compared = Pick<AntiEntropyResult, 'slotsDifferingAfter' | 'problems'>;
type Fact = readonly [name: string, value: string, note?: string];

export function formatHealing(result: HealingResult, settings: HealingSettings & { fsync: Fsync }): string[] {
  const { hints, antiEntropy, trees, deletes, loading } = result;
  return [
    `three nodes, storage log, fsync ${settings.fsync}; ${grouped(settings.keys)} keys, values of ${settings.valueBytes} B`,
    `written in ${loading === null ? '?' : loading.seconds.toFixed(1)} s, CPU ${perItem(loading, settings.keys, 'write')}`,
    '',
    ...quietTable(result),
    '',
    'Hints:',
    ...facts(hintsFacts(hints)),
    '',
    'Anti-entropy:',
    ...facts(antiEntropyFacts(antiEntropy, settings.keys)),
    '',
    'Merkle tree rebuild on a serving node, after a kill:',
    ...facts(treesFacts(trees, settings.keys)),
    '',
    'Deleting all keys:',
    ...facts(deletesFacts(deletes, settings.keys)),
    '',
    'CPU: user + system time of all nodes (for the rebuild: of that node), minus the idle use measured just before.',
    'Durations are accurate to 0.5 s, and start at the first response of the restarted node.',
  ];
}

function quietTable({ hints, antiEntropy, trees, deletes, emptyRssBytes }: HealingResult): string[] {
  const rows: (Partial<IdleResult> & { name: string })[] = [
    { name: 'without keys', rssBytes: emptyRssBytes },
    { name: 'before hints', ...hints.quiet },
    { name: 'before anti-entropy', ...antiEntropy.quiet },
    { name: 'before the rebuild', ...trees.quiet },
    { name: 'before the deletes', ...deletes.before },
    { name: 'after the deletes', ...deletes.after },
  ];
  const count = (value?: number) => (value === undefined ? '' : grouped(value));
  return table(rows, [
    ['idle cluster', (row) => row.name],
    ['seconds', (row) => row.seconds?.toFixed(1) ?? ''],
    ['cores', (row) => (row.cores === null ? '-' : (row.cores?.toFixed(3) ?? ''))],
    ['rounds', (row) => count(row.rounds)],
    ['bytes/round', (row) => count(row.bytesPerRound)],
    ['trees', (row) => row.treeBytes?.map(mebibytes).join(' + ') ?? ''],
    ['memory per node', (row) => row.rssBytes?.map(mebibytes).join(' + ') ?? ''],
    ['load', (row) => row.loadAverage?.toFixed(1) ?? ''],
  ]);
}

function hintsFacts(hints: HintsResult): Fact[] {
  const drained =
    hints.drainedAfterS === null
      ? `! ${grouped(hints.hintsLeft)} left at the timeout`
      : `${hints.drainedAfterS.toFixed(1)} s`;
  return [
    ['hints stored', grouped(hints.hints)],
    ['write CPU, one node down', perItem(hints.writing, hints.hints, 'write')],
    ['startup time', `${hints.upAfterS.toFixed(1)} s`],
    ['all delivered after', drained, `${grouped(hints.hintsPerSecond)} hints/s`],
    ['CPU', cpu(hints.cpu), perItem(hints.cpu, hints.hints - hints.hintsLeft, 'hint')],
    ['keys repaired by anti-entropy', grouped(hints.keysByAntiEntropy)],
  ];
}

function antiEntropyFacts(result: AntiEntropyResult, keys: number): Fact[] {
  const { differing, equalAfterS, firstExchangeAfterS, keysMoved, bytesMoved } = result;
  const first =
    firstExchangeAfterS === null
      ? 'no keys transferred'
      : `first exchange done after ${firstExchangeAfterS.toFixed(1)} s`;
  const perKey = keysMoved === 0 ? '-' : `${grouped(bytesMoved / differing)} B per differing key`;
  return [
    ['differing keys', grouped(differing), `${((differing / keys) * 100).toFixed(1)} % of ${grouped(keys)}`],
    ['converged after', equalAfterS === null ? '! timed out' : `${equalAfterS.toFixed(1)} s`, first],
    ['keys transferred', grouped(keysMoved), 'some arrive from both peers'],
    ['bytes transferred', grouped(bytesMoved), perKey],
    ['CPU', cpu(result.cpu), perItem(result.cpu, differing, 'differing key')],
    ['CPU per million keys compared', perMillion(result.cpu, keys)],
    comparison(result),
  ];
}

function comparison({ slotsDifferingAfter: slots, problems }: Compared): Fact {
  const found = slots === null ? 'unknown' : slots === 0 ? 'none' : `! ${grouped(slots)} slots`;
  return ['divergence after a full check', found, problems.join('; ')];
}

function deletesFacts(deletes: DeletesResult, keys: number): Fact[] {
  const { deleting, collectedAfterS, tombstonesLeft } = deletes;
  const left = tombstonesLeft.map((count) => (Number.isNaN(count) ? 'unknown' : grouped(count))).join(' + ');
  const rate = deleting === null ? '' : `${grouped(keys / deleting.seconds)} keys/s`;
  return [
    ['deleted in', deleting === null ? 'unknown' : `${deleting.seconds.toFixed(1)} s`, rate],
    ['CPU', cpu(deleting), perItem(deleting, keys, 'delete')],
    comparison(deletes),
    [
      'tombstones collected after',
      collectedAfterS === null ? `! ${left} left at the timeout` : `${collectedAfterS.toFixed(0)} s`,
    ],
  ];
}

function treesFacts(trees: TreesResult, keys: number): Fact[] {
  const built = trees.builtAfterS === null ? '! timed out' : `${trees.builtAfterS.toFixed(1)} s`;
  const rate = trees.builtAfterS ? `${grouped(trees.recordsRead / trees.builtAfterS)} records/s` : '';
  return [
    [
      'startup time',
      `${trees.upAfterS.toFixed(1)} s`,
      trees.upCpuUs === null ? '' : `${seconds(trees.upCpuUs)} of CPU`,
    ],
    ['all built after', built, rate],
    ['records read', grouped(trees.recordsRead)],
    ['CPU', cpu(trees.cpu), perItem(trees.cpu, trees.recordsRead, 'record')],
    ['CPU per million keys', perMillion(trees.cpu, keys)],
    ['tree memory', mebibytes(trees.treeBytes), `whole node: ${mebibytes(trees.rssBytes)}`],
  ];
}

function facts(list: readonly Fact[]): string[] {
  const names = Math.max(...list.map(([name]) => name.length));
  const values = Math.max(...list.map(([, value]) => value.length));
  return list.map(([name, value, note = '']) =>
    `  ${name.padEnd(names)}   ${value.padEnd(values)}   ${note}`.trimEnd(),
  );
}

function cpu(result: CpuResult | null): string {
  if (result === null) return 'unknown';
  return `${seconds(result.netUs)} (${seconds(result.grossUs)} minus ${seconds(result.quietUs)} idle)`;
}

function perItem(result: CpuResult | null, count: number, item: string): string {
  return result === null || count <= 0 ? '-' : `${(result.netUs / count).toFixed(1)} µs per ${item}`;
}

function perMillion(result: CpuResult | null, keys: number): string {
  return result === null ? 'unknown' : seconds((result.netUs / keys) * 1e6);
}

function seconds(us: number): string {
  return `${(us / 1e6).toFixed(2)} s`;
}

function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(bytes < 10 * 2 ** 20 ? 1 : 0)} MiB`;
}
