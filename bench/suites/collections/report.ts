/** Tables with a row for each command and a column for each size. */
import { duration, grouped, shown, textTable } from '../../harness/table.ts';
import type { CollectionCosts } from './loads.ts';
import type { Costs } from './meter.ts';

type Figure = readonly [
  title: string,
  valueIn: (costs: Costs) => number | null,
  format: (value: number) => string,
];

const FIGURES: readonly Figure[] = [
  ['latency', ({ sequential }) => sequential.latencyUs, duration],
  ['pipelined CPU/command', ({ pipelined }) => pipelined.cpuUs, (us) => `${us.toFixed(1)} µs`],
  ['bytes sent and logged', ({ sequential }) => sequential.writtenBytes, grouped],
];

/** The ratio is the last size's figure over the first's. */
export function sizeTables(store: string, collections: readonly CollectionCosts[]): string[] {
  if (collections.length === 0) return [];
  const sizes = [...new Set(collections.map(({ elements }) => elements))];
  const all = collections.flatMap(({ read, otherReads, write }) => [read, ...otherReads, write]);
  const commands = [...new Set(all.map(({ command }) => command))];
  return FIGURES.flatMap(([title, valueIn, format]) => {
    const rows = commands.map((name) => {
      const values = all.filter(({ command }) => command === name).map(valueIn);
      const [first, last] = [values[0], values.at(-1)];
      return [
        name,
        ...values.map((value) => shown(value, format)),
        first && last ? (last / first).toFixed(1) : '',
      ];
    });
    return [...textTable([[`${store}: ${title}`, ...sizes.map(grouped), 'ratio'], ...rows]), ''];
  });
}
