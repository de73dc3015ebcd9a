import t from 'tap';
import {
  parseStat,
  preciseGroupCpuUs,
  processCpuUs,
  processGroupCpuUs,
  serverCpuUs,
} from '../../bench/servers/process-cpu.ts';

const STAT = '42 (a (odd) name) S 1 42 42 0 -1 4194560 100 200 0 0 11 22 33 44 20 0 11 0 5 6 7';

t.test('the times are parsed whatever the process name contains', async (t) => {
  t.strictSame(parseStat(STAT), { own: 33, exitedChildren: 77 });
});

t.test('a malformed line gives undefined', async (t) => {
  for (const line of ['', '42 (node)', '42 (node) S 1 2', STAT.replace('11 22', 'x y')]) {
    t.equal(parseStat(line), undefined, line);
  }
});

t.test('a missing process has no CPU time, and adds none', async (t) => {
  t.equal(processCpuUs(2 ** 30), undefined);
  // Only Linux has /proc.
  if (process.platform !== 'linux') return;
  t.ok(processCpuUs(process.pid)! >= 10_000);
  const ended = serverCpuUs([])!;
  t.ok(serverCpuUs([process.pid])! >= ended + 10_000);
  t.equal(serverCpuUs([2 ** 30]), ended);
});

t.test('the time of a group is unknown if one process is missing', async (t) => {
  t.equal(processGroupCpuUs([2 ** 30]), undefined);
  if (process.platform !== 'linux') return;
  const once = processGroupCpuUs([process.pid])!;
  t.ok(once > 0);
  t.ok(processGroupCpuUs([process.pid, process.pid])! >= once * 2);
  t.equal(processGroupCpuUs([process.pid, 2 ** 30]), undefined);
});

t.test('the precise time of a group counts all threads, in microseconds', async (t) => {
  t.equal(preciseGroupCpuUs([2 ** 30]), undefined);
  if (process.platform !== 'linux') return;
  const before = processCpuUs(process.pid)!;
  const precise = preciseGroupCpuUs([process.pid])!;
  t.ok(precise > before / 2);
  t.ok(precise < (processGroupCpuUs([process.pid])! + 20_000) * 2);
});
