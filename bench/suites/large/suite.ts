/** `npm run bench -- large`: whether the cost per key, and the longest step, grow with the size of a node. */
import { messageOf } from '../../../src/base/errors.ts';
import type { Host } from '../../harness/host.ts';
import { decimal, integer, integers, type Values } from '../../harness/options.ts';
import { DATA, KVD, keyCount } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped, textTable } from '../../harness/table.ts';
import { rounded } from '../scale/figure.ts';
import { COLD_FILE_BYTES } from './cold-files.ts';
import { type Cost, DenseCluster } from './dense-cluster.ts';
import { ROWS, readAll, writeAll } from './rows.ts';

const OPTIONS = {
  Data: {
    millions: integers('millions N,...', '1,20,200', [1, 1000], 'keys of the emulated nodes, in millions'),
    gib: integer('gib', 500, [0, 1500], 'data of the largest node; each GiB takes 32 file descriptors'),
    keys: keyCount(200_000),
  },
  Measurements: {
    durationS: decimal(
      'duration SECONDS',
      8,
      [0.1, 60],
      'length of the expiries; the overwrites take three times as long',
    ),
  },
  Cluster: { kvd: KVD, dataParent: DATA },
};

type Cell = (Cost & { readonly garbageShare?: number }) | { readonly problem: string };

interface Size {
  readonly millions: number;
  readonly files: number;
  /** In the order of {@link ROWS}. */
  readonly cells: readonly Cell[];
}

export const largeSuite = defineSuite({
  name: 'large',
  summary: 'costs on emulated nodes of 200 million keys',
  about: `
Emulates large nodes on a small machine. The same number of keys fills fewer and fewer slots, until each
is as full as the slots of the largest node, and sparse files stand for the rest of its data. Reports
the CPU per key and the longest turn of an event loop. It takes about four minutes, and needs Linux.`,
  options: OPTIONS,

  async run(values, host) {
    const sizes: Size[] = [];
    for (const millions of values.millions)
      sizes.push(await host.scoped(() => measureSize(millions, values, host)));
    return { sizes };
  },

  isComplete: ({ sizes }) => sizes.every(({ cells }) => cells.every((cell) => !('problem' in cell))),

  report({ sizes }) {
    const heading = sizes.map(({ millions, files }) => `${millions} million, ${grouped(files)} files`);
    const rows = ROWS.map(({ name, unit }, row) => {
      const cells = sizes.map((size) => size.cells[row]!);
      const [first, last] = [cells[0]!, cells.at(-1)!];
      const ratio = 'cpuUs' in first && 'cpuUs' in last ? rounded(last.cpuUs / first.cpuUs) : '';
      return [`${name}, per ${unit}`, ...cells.map(cellText), ratio];
    });
    return textTable([['CPU; longest step', ...heading, 'last ÷ first'], ...rows]);
  },
});

async function measureSize(millions: number, values: Values<typeof OPTIONS>, host: Host): Promise<Size> {
  const files = Math.round(
    (values.gib * 2 ** 30 * millions) / Math.max(...values.millions) / COLD_FILE_BYTES,
  );
  const dense = await DenseCluster.start(host, { ...values, nodeKeys: millions * 1e6, files });
  await writeAll(dense);
  await readAll(dense);
  const cells: Cell[] = [];
  for (const { name, measure } of ROWS) {
    await dense.settle();
    const cell = await measure(dense, values.durationS).catch((error) => ({ problem: messageOf(error) }));
    host.checkNotInterrupted();
    host.shell.say(
      `${millions} million keys, ${name}: ${'problem' in cell ? cell.problem : `${cellText(cell)}, in ${rounded(cell.seconds)} s`}`,
    );
    cells.push(cell);
  }
  return { millions, files, cells };
}

function cellText(cell: Cell): string {
  if ('problem' in cell) return 'failed';
  const garbage = cell.garbageShare === undefined ? '' : `; ${Math.round(100 * cell.garbageShare)} % left`;
  return `${rounded(cell.cpuUs)} µs; ${cell.stepMs === 0 ? 'under 5' : rounded(cell.stepMs)} ms${garbage}`;
}
