/**
 * A node imports this module first. It appends the time and the length of each long turn of the event loop to the file that its URL
 * names. The length is the main thread's CPU time, so other processes do not add to it.
 */
import { appendFileSync, openSync, readSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const TICK_MS = 2;
const REPORTED_MS = 5;

const path = new URL(import.meta.url).searchParams.get('file');
if (path !== null && isMainThread) {
  const [statistics, text] = [openSync(`/proc/self/task/${process.pid}/schedstat`, 'r'), Buffer.alloc(64)];
  const cpuMs = () =>
    Number.parseInt(text.toString('latin1', 0, readSync(statistics, text, 0, text.length, 0)), 10) / 1e6;
  let lastMs = cpuMs();
  setInterval(() => {
    const nowMs = cpuMs();
    if (nowMs - lastMs >= REPORTED_MS) appendFileSync(path, `${Date.now()} ${nowMs - lastMs}\n`);
    lastMs = nowMs;
  }, TICK_MS).unref();
}
