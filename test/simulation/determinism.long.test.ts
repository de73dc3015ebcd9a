/**
 * One seed, one transcript, byte for byte: within a process that has run other seeds before, and in processes of their
 * own. The hash covers every byte that arrived anywhere.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { FAULT_NAMES } from './faults.ts';
import { simulate } from './simulator.ts';

const SECONDS = 10;
const SEEDS = [3, 17];
const MAIN = join(import.meta.dirname, 'main.js');

async function traceOf(seed: number, messages = false): Promise<{ hash: string; lines: string[] }> {
  const lines: string[] = [];
  const result = await simulate(
    seed,
    { virtualSeconds: SECONDS, faults: FAULT_NAMES },
    { onLine: (line) => lines.push(line), messages },
  );
  if (!result.ok) throw new Error(result.failures.join('\n'));
  return { hash: result.transcriptHash, lines };
}

const firstTraces = new Map<number, ReturnType<typeof traceOf>>();

/** Of each seed the first one, which others are compared with. */
function firstTraceOf(seed: number): ReturnType<typeof traceOf> {
  const trace = firstTraces.get(seed) ?? traceOf(seed);
  firstTraces.set(seed, trace);
  return trace;
}

async function traceOfProcess(seed: number): Promise<string[]> {
  const args = [MAIN, '--seed', String(seed), '--virtual-seconds', String(SECONDS), '--faults', 'all'];
  const maxBuffer = 256 * 1024 * 1024;
  const { stdout } = await promisify(execFile)(process.execPath, [...args, '--trace'], { maxBuffer });
  return stdout.split('\n');
}

for (const seed of SEEDS) {
  t.test(`seed ${seed} gives one transcript`, async (t) => {
    const [first, second] = [await firstTraceOf(seed), await traceOf(seed)];
    t.ok(first.lines.length > 100, 'a story worth telling');
    t.strictSame(second, first, 'again in this process');
    const stdout = await traceOfProcess(seed);
    t.strictSame(stdout.slice(0, first.lines.length), first.lines, 'in a process of its own');
    t.matchStrict(stdout[first.lines.length], first.hash.slice(0, 16));
  });
}

t.test('tracing messages does not change the run', async (t) => {
  const [plain, close] = [await firstTraceOf(SEEDS[0]!), await traceOf(SEEDS[0]!, true)];
  t.equal(close.hash, plain.hash);
  t.ok(close.lines.length > plain.lines.length * 2);
});

t.test('the audit does not change a run, and a mix is repeatable', async (t) => {
  for (const seed of SEEDS) {
    const given = { mix: 'dense', virtualSeconds: SECONDS } as const;
    const [audited, plain] = [await simulate(seed, given), await simulate(seed, given, { skipsAudit: true })];
    t.strictSame(audited.failures, []);
    t.equal(plain.transcriptHash, audited.transcriptHash);
  }
});

t.test('another seed gives another transcript', async (t) => {
  const [one, other] = [await firstTraceOf(SEEDS[0]!), await firstTraceOf(SEEDS[1]!)];
  t.not(one.hash, other.hash);
});
