/**
 * `npm run sim`: runs seeds, prints what came of them, and for each that fails how to repeat it. Ends with 1 when one
 * failed, with 2 when it was told nonsense.
 */
import { exploreSeeds } from '../explorer/report.ts';
import { collectGarbage } from '../support/collect-garbage.ts';
import { CELLS } from './aimed/cells.ts';
import { aimedRuns, runCells } from './aimed/report.ts';
import { runBeyondSeeds } from './beyond/report.ts';
import { type CommandLine, commandOf, freshSeed, parseCommandLine, USAGE } from './command-line.ts';
import { measureShares, recordSeeds } from './planted/known-seeds.ts';
import { failureText, line, listText, Report } from './report.ts';
import { runScenario, SCENARIOS } from './scenarios/index.ts';
import { simulate } from './simulator.ts';
import { printSizes } from './sizes.ts';

const FAILURES_MAX = 5;

function commandLine(): CommandLine {
  if (process.argv.includes('--help')) {
    console.log(USAGE);
    process.exit();
  }
  try {
    return parseCommandLine(process.argv.slice(2));
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${USAGE}`);
    process.exit(2);
  }
}

/** Runs whose log engines may lie in memory together. */
const COLLECT_EVERY = 5;

/** The current seed, for the report of an unhandled rejection. */
let running = 0;

function* seedsToRun(seeds: CommandLine['seeds']): Generator<number> {
  for (const seed of seedsOf(seeds)) {
    running = seed;
    yield seed;
  }
}

function* seedsOf(seeds: CommandLine['seeds']): Generator<number> {
  const startMs = performance.now();
  if ('minutes' in seeds) while (performance.now() - startMs < seeds.minutes * 60_000) yield freshSeed();
  else for (let seed = seeds.from; seed <= seeds.to; seed++) yield seed;
}

/** Tells a scenario's story, or every one's. */
async function playScenarios(name: string, seed: number): Promise<void> {
  const known = [...SCENARIOS.keys()];
  for (const each of name === 'all' ? known : [name]) {
    const outcome = await runScenario(each, seed);
    if (outcome === undefined) {
      console.error(`no scenario is called ${each}; known: ${known.join(', ')}`);
      process.exit(2);
    }
    const { story, lines, checks, virtualMs, failure } = outcome;
    console.log(`${each}: ${story}\n${lines.map((text) => `  ${text}\n`).join('')}`);
    console.log(
      `${failure === undefined ? 'ok  ' : 'FAIL'} ${each}: ${failure ?? `${checks} expectations`} in ${(virtualMs / 1000).toFixed(1)} virtual s`,
    );
    if (failure !== undefined) process.exitCode = 1;
  }
}

async function main(): Promise<void> {
  const { given, seeds, scenario, explore, beyond, aimed, planted, sizes, list, trace, messages } =
    commandLine();
  const mode = `${explore ? ' --explore' : ''}${beyond ? ' --beyond' : ''}${aimed ? ' --aimed' : ''}`;
  process.on('unhandledRejection', (error) => {
    console.error(
      `seed ${running}: unhandled rejection`,
      error,
      `\nrepeat it with: ${commandOf(running, given)}${mode}`,
    );
    process.exit(1);
  });
  if (aimed !== undefined) {
    const cells = aimed === 'drawn' ? undefined : aimed;
    if (list) return console.log((cells ?? CELLS).map(({ name }) => name).join('\n'));
    const failed = await runCells(aimedRuns(seedsToRun(seeds), cells), (text) => console.log(text), trace);
    process.exitCode = failed.length === 0 ? 0 : 1;
    return;
  }
  if (list) return console.log(listText());
  if (scenario !== undefined) return playScenarios(scenario, 'from' in seeds ? seeds.from : freshSeed());
  if (sizes !== undefined) return printSizes(sizes, 'from' in seeds ? seeds.from : freshSeed());
  if (explore) {
    const { failed } = await exploreSeeds(seedsToRun(seeds), (text) => console.log(text), {
      isTold: trace,
      given: {
        hasTransactions: given.transactions === true,
        hasPages: given.pages === true,
      },
    });
    process.exitCode = failed === 0 ? 0 : 1;
    return;
  }
  if (beyond) {
    const { failed } = await runBeyondSeeds(seedsToRun(seeds), (text) => console.log(text), given, trace);
    process.exitCode = failed.length === 0 ? 0 : 1;
    return;
  }
  if (planted !== undefined) {
    const isRange = 'from' in seeds && seeds.to > seeds.from;
    const isCaught = await (isRange ? measureShares(planted, [...seedsOf(seeds)]) : recordSeeds(planted));
    process.exitCode = isCaught ? 0 : 1;
    return;
  }
  const report = new Report(() => performance.now());
  let runs = 0;
  for (const seed of seedsToRun(seeds)) {
    const onLine = trace ? (text: string) => console.log(text) : undefined;
    const result = await simulate(seed, given, { messages, ...(onLine === undefined ? {} : { onLine }) });
    report.add(result);
    if (++runs % COLLECT_EVERY === 0) collectGarbage();
    console.log(line(result));
    if (!result.ok) console.log(failureText(result, given));
    if (report.failed.length >= FAILURES_MAX) break;
  }
  console.log(report.summary());
  process.exitCode = report.failed.length === 0 ? 0 : 1;
}

// The reader of the transcript may close the pipe early.
process.stdout.on('error', () => process.exit());
await main();
