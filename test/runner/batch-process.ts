/**
 * The entry point of a test process. Runs compiled test files one after another, and prints the cost of each as a TAP comment.
 * The files share their modules, so each must restore any module state that it changes.
 */
import { once } from 'node:events';
import { pathToFileURL } from 'node:url';
import { processTreeCpuMs } from './process-cpu.ts';

const paths = process.argv.splice(2);
// tap names its temporary directories after the command line, which it reads when it is loaded.
process.argv[1] = paths[0]!;
const { default: t } = await import('tap');
// The root test's `teardown` also makes it end once it is idle, as it is between two files.
t.teardown = t.after;
for (const path of paths) {
  const [cpuMs, wallMs] = [processTreeCpuMs(), performance.now()];
  t.jobs = 1;
  await import(pathToFileURL(path).href);
  while (!t.idle) await once(t, 'idle');
  t.comment(`cost ${Math.round(processTreeCpuMs() - cpuMs)} ${Math.round(performance.now() - wallMs)}`);
}
t.end();
