/** `npm run bench -- types`: what the common commands of each type cost, at each size, beside Redis or another build. */
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { decimal, toggle, type Values } from '../../harness/options.ts';
import { DATA, KVD, selection } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped, textTable } from '../../harness/table.ts';
import { REDIS, startRedis } from '../../servers/redis-group.ts';
import { Contender, type Servers, type Usage } from './contender.ts';
import { type Data, isStringRow, ROWS, type Row } from './workloads.ts';

const ROUNDS = 3;
/** In measured times: how long each row runs first, so that its code is compiled. */
const WARM_UP = 2;

const OPTIONS = {
  Load: {
    rows: selection('ROW,...', 'row', Object.keys(ROWS), 'measure only these rows'),
    durationS: decimal('duration SECONDS', 1.2, [0.01, 60], 'measured time per figure and store'),
    isSmall: toggle('small', 'measure only the three smallest sizes'),
  },
  Cluster: { kvd: { ...KVD, help: 'compare with this kvd.js instead of Redis' }, dataParent: DATA },
};

interface Cell {
  readonly size: string;
  readonly own: Usage;
  readonly other: Usage;
}

interface MeasuredRow {
  readonly title: string;
  readonly isString: boolean;
  readonly cells: readonly Cell[];
}

export const typesSuite = defineSuite({
  name: 'types',
  summary: 'costs of collections and large strings',
  about: `
Measures commands that are spread over many keys, with elements of 100 bytes and 12 commands in flight.
Three nodes with default options take turns with Redis, which fsyncs a write on two of its three servers.
Each figure is the total of all servers per command, with its ratio to Redis's. It takes under five minutes.`,
  options: OPTIONS,

  async run(values, host) {
    const contenders = await startContenders(values, host);
    const rows = values.rows.map((name) => ROWS[name as keyof typeof ROWS]);
    const dataOf = ({ data }: Row) => (values.isSmall ? data.slice(0, 3) : data);
    host.shell.say('writing the keys');
    for (const data of rows.flatMap(dataOf)) for (const contender of contenders) await contender.fill(data);
    await pause(host.shell.clock, 5000 * Math.min(1, values.durationS));
    const measured: MeasuredRow[] = [];
    for (const row of rows) {
      host.shell.say(row.title);
      for (const contender of contenders)
        for (const data of dataOf(row).slice(1, 4).reverse())
          await contender.run(row, data, (WARM_UP * values.durationS) / 3);
      const cells: Cell[] = [];
      for (const data of dataOf(row)) cells.push(await measureCell(contenders, row, data, values.durationS));
      measured.push({ title: row.title, isString: isStringRow(row), cells });
    }
    return { other: contenders[1].servers.name, rows: measured };
  },

  report: ({ other, rows }) =>
    [false, true].flatMap((isString) => {
      const some = rows.filter((row) => row.isString === isString);
      if (some.length === 0) return [];
      return [
        ...tableOf(`CPU in µs (÷ ${other})`, some, 'cpuUs', 1),
        ...tableOf('kB to files and sockets', some, 'writtenBytes', 1000),
        `geometric mean of the CPU ratios of ${isString ? 'strings' : 'collections'}: ${rounded(meanRatio(some))}`,
        '',
      ];
    }),
});

async function startContenders(
  { kvd, dataParent }: Values<typeof OPTIONS>,
  host: Host,
): Promise<[Contender, Contender]> {
  const startQuoral = async (name: string, kvd?: string): Promise<Servers> => {
    const { addresses, pids } = await host.startCluster({ dataParent, kvd });
    return { name, addresses, pids, waits: false };
  };
  const startOther = async (): Promise<Servers> => {
    if (kvd !== undefined) return startQuoral('the other build', kvd);
    const group = await host.serverGroup(REDIS, dataParent);
    const primary = await startRedis(group);
    return { name: 'Redis', addresses: [primary], pids: group.pids, waits: true };
  };
  return [
    await Contender.connect(host, await startQuoral('Quoral')),
    await Contender.connect(host, await startOther()),
  ];
}

/** A store's usage includes what it does in the background during the other's turns. */
async function measureCell(
  contenders: readonly Contender[],
  row: Row,
  data: Data,
  seconds: number,
): Promise<Cell> {
  const before = contenders.map((contender) => ({ ...contender.usage(), operations: contender.operations }));
  for (let round = 0; round < ROUNDS; round++)
    for (const contender of contenders) await contender.run(row, data, seconds / ROUNDS);
  const [own, other] = contenders.map((contender, i): Usage => {
    const [from, to] = [before[i]!, contender.usage()];
    const per = (field: keyof Usage) =>
      Math.max(0, to[field] - from[field]) / (contender.operations - from.operations);
    return { cpuUs: per('cpuUs'), writtenBytes: per('writtenBytes') };
  });
  return { size: data.size.title, own: own!, other: other! };
}

function tableOf(title: string, rows: readonly MeasuredRow[], field: keyof Usage, unit: number): string[] {
  const widest = rows.reduce((most, row) => (row.cells.length > most.cells.length ? row : most));
  const textOf = ({ own, other }: Cell) =>
    `${rounded(own[field] / unit)} (${rounded(own[field] / other[field])})`;
  return [
    ...textTable([
      [title, ...widest.cells.map(({ size }) => size)],
      ...rows.map((row) => [row.title, ...row.cells.map(textOf)]),
    ]),
    '',
  ];
}

function meanRatio(rows: readonly MeasuredRow[]): number {
  const logs = rows.flatMap(({ cells }) => cells.map(({ own, other }) => Math.log(own.cpuUs / other.cpuUs)));
  return Math.exp(logs.reduce((sum, each) => sum + each, 0) / logs.length);
}

/** Two significant digits below 100, whole numbers from there on. */
function rounded(value: number): string {
  if (!Number.isFinite(value)) return '?';
  return value >= 100 ? grouped(value) : `${Number(value.toPrecision(2))}`;
}
