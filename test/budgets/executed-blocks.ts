/**
 * Counts the blocks of JavaScript that the product executes, through V8's precise coverage. It measures work without the work budget's
 * help, and without a clock. Import it before the code that it should count.
 */
import { Session } from 'node:inspector/promises';

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });

/** The count of the most executed block since the last call, in the files that match. */
export async function hottestBlock(files: RegExp): Promise<{ count: number; where: string }> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  let hottest = { count: 0, where: '' };
  for (const { url, functions } of result.filter((script) => files.test(script.url)))
    for (const { functionName, ranges } of functions)
      for (const { count } of ranges)
        if (count > hottest.count) hottest = { count, where: `${functionName} in ${url}` };
  return hottest;
}
