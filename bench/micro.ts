/**
 * Micro benchmarks of the request path's parts: `node dist/bench/micro.js [part of a name]`.
 *
 * Each case is timed in batches of about 20 ms, many times over. The lowest figure is the cost without disturbance, the
 * median is the usual one; where they differ much, the machine was busy.
 */
import { SystemClock } from '../src/os/system-clock.ts';
import type { Clock } from '../src/ports/clock.ts';
import { textTable } from './harness/table.ts';
import { MICRO_CASES, type MicroCase } from './suites/micro-cases.ts';

const BATCH_MS = 20;
const BATCHES = 25;
const NS_PER_MS = 1e6;

/** The lowest and the median time per operation, in nanoseconds. */
async function measureCase(prepare: MicroCase, clock: Clock): Promise<number[]> {
  const operation = await prepare();
  const count = await calibrate(operation, clock);
  const times: number[] = [];
  while (times.length < BATCHES) times.push(((await timeBatch(operation, count, clock)) * NS_PER_MS) / count);
  times.sort((a, b) => a - b);
  return [times[0]!, times[BATCHES >> 1]!];
}

/** How many operations take about one batch; doubling up to it also warms the code up. */
async function calibrate(operation: () => unknown, clock: Clock): Promise<number> {
  let count = 1;
  while ((await timeBatch(operation, count, clock)) < BATCH_MS) count *= 2;
  return count;
}

/** Results end up here, so that the compiler cannot leave the work out. */
let sink: unknown;

/** The clock caches its reading until the next await. */
async function timeBatch(operation: () => unknown, count: number, clock: Clock): Promise<number> {
  await undefined;
  const startMs = clock.monotonicMs();
  for (let i = 0; i < count; i++) sink = operation();
  await undefined;
  return clock.monotonicMs() - startMs;
}

const wanted = process.argv[2] ?? '';
const clock = new SystemClock();
const rows = [['case', 'min ns/op', 'median ns/op']];
for (const [name, prepare] of Object.entries(MICRO_CASES)) {
  if (!name.includes(wanted)) continue;
  rows.push([name, ...(await measureCase(prepare, clock)).map((ns) => ns.toFixed(1))]);
}
process.stdout.write(`node ${process.version}\n${textTable(rows).join('\n')}\n`);
if (sink === Symbol.iterator) process.stdout.write(''); // Keeps the sink live.
