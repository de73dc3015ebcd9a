/** `npm run bench -- compare build` */
import type { Host } from '../../harness/host.ts';
import type { Values } from '../../harness/options.ts';
import { decimal, integer, mapped } from '../../harness/options.ts';
import { FSYNC, turnTimes } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped, table } from '../../harness/table.ts';
import { Contest, inTurns } from './contest.ts';
import { clusterContestant } from './contestants.ts';
import { type Block, type BlockPlan, type BuildResult, measureInBlocks } from './cpu-ratio.ts';
import { GET_SET_LOADS } from './loads.ts';
import { loadOptions, PROTOCOL } from './options.ts';
import { buildOptions, buildsLine, otherBuild, startBuilds } from './other-build.ts';
import { formatLoad, legendLines } from './report.ts';
import { isComplete } from './result.ts';

/** Fixed, because changes that each stay within the noise of the one before can add up to a large loss. */
const RELEASE = '0.8.0';
const PRECISION_PERCENT = 3;

const OPTIONS = {
  Load: {
    ...loadOptions(GET_SET_LOADS),
    rounds: integer('rounds', 60, [1, 1000], 'measured turns per load and build'),
    ...turnTimes(0.2, 0.03),
    jitWarmupS: decimal('jit-warmup SECONDS', 3, [0], 'unmeasured time per load on each new cluster'),
    precisionPercent: mapped(
      decimal(
        'precision PERCENT',
        undefined,
        [0, 100],
        `end a load once its interval is this narrow (${PRECISION_PERCENT}; 0 with --rounds)`,
      ),
      (percent, given) => percent ?? (given.rounds === undefined ? PRECISION_PERCENT : 0),
    ),
    protocol: PROTOCOL,
  },
  Servers: { ...buildOptions(RELEASE), fsync: FSYNC },
};

type BuildValues = Values<typeof OPTIONS>;

export const buildSuite = defineSuite({
  name: 'compare build',
  summary: `the same load on release ${RELEASE} or another build`,
  about: `
Runs the same gets and sets on three nodes of this build and on three of another, in alternating turns.
Reports throughput, latency, and the ratio of server CPU time per operation with its 95 % interval.
The rounds run in up to ten blocks, each on new clusters, on loopback with temporary data.`,
  options: OPTIONS,

  async run(settings, host) {
    const kvd = await otherBuild(RELEASE, settings, host);
    const loads = await measureInBlocks(settings, (plan) =>
      host.scoped(() => runBlock(plan, { ...settings, kvd }, host)),
    );
    return { kvd: kvd ?? null, loads };
  },

  isComplete: ({ loads }) => isComplete(loads),

  report: ({ kvd, loads }, { protocol, fsync, keys, valueBytes, durationS }) => [
    `${buildsLine(kvd)} Three nodes each, fsync ${fsync}, ${protocol} protocol.`,
    `${grouped(keys)} keys, ${valueBytes} B values; alternating turns of ${durationS} s`,
    ...loads.flatMap((load) => ['', ...formatLoad(load, 'other')]),
    '',
    ...legendLines('other'),
    '',
    ...formatRatios(loads),
  ],
});

async function runBlock(
  { index, loads, rounds }: BlockPlan,
  settings: BuildValues,
  host: Host,
): Promise<Block[]> {
  const { shell } = host;
  shell.say(`block ${index + 1}: starting 3 nodes of each build`);
  const clusters = await startBuilds(settings, host, index);
  const contestants = await inTurns(index, 'other', (side) =>
    clusterContestant(clusters[side], settings, shell),
  );
  const contest = new Contest('other', contestants, settings, shell);
  await contest.preload(index);
  shell.say('warming up');
  // Finished loads run too, so that the compiler sees the same requests in every block.
  for (const load of settings.loads.toReversed()) await contest.runRound(load, index, settings.jitWarmupS);
  const blocks: Block[] = [];
  for (const load of loads) {
    shell.say(`measuring ${load.name}`);
    const block = [];
    for (let round = 0; round < rounds; round++) block.push(await contest.runRound(load, index + 1 + round));
    blocks.push(block);
  }
  if (!host.areServersRunning) throw new Error('a node exited during the measurement');
  return blocks;
}

function formatRatios(loads: readonly BuildResult[]): string[] {
  const intervalOf = ({ cpuRatio }: BuildResult) =>
    cpuRatio?.interval
      ? `${cpuRatio.interval.low.toFixed(3)}–${cpuRatio.interval.high.toFixed(3)}`
      : 'unknown';
  return table(loads, [
    ['server CPU, Quoral / Other build', ({ load }) => `  ${load.name}`],
    ['mean', ({ cpuRatio }) => cpuRatio?.mean.toFixed(3) ?? 'unknown'],
    ['95 % interval', intervalOf],
    ['rounds', ({ rounds }) => `${rounds.length}`],
  ]);
}
