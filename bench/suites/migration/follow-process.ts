/** `kvcli import --follow` or `kvcli export --follow` as a child process, and what it reports. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Event, Status } from '../../../cli/transfer/migration/follow/status.ts';
import type { Shell } from '../../harness/shell.ts';
import { grouped } from '../../harness/table.ts';
import { KVCLI } from '../../servers/kvcli.ts';
import { processBytes } from '../../servers/process-memory.ts';

const PROGRESS_MS = 5000;

type Line = ({ readonly event: 'status' } & Status) | { readonly event: Event; readonly message: string };

/** The part of kvcli's result that the benchmark keeps. */
export interface FollowSummary {
  readonly stored: number;
  readonly changes: number;
  readonly comparisons: number;
}

export class FollowProcess {
  /** False again from a gap until kvcli has compared all keys. */
  isReady = false;
  /** When the first pass over the keys ended, and when kvcli was first ready. */
  copiedAtMs: number | undefined;
  readyAtMs: number | undefined;
  exitedAtMs: number | undefined;
  /** One sample per second, from the first `ready` until {@link finish}. */
  readonly lagsMs: number[] = [];
  /** Null where there is no `/proc`. */
  peakBytes: number | null = null;
  readonly #label: string;
  readonly #shell: Shell;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<number | string | null>;
  #output = '';
  #isFinishing = false;
  #saidAtMs = Number.NEGATIVE_INFINITY;

  /** Starts at once. kvcli exits with the benchmark, because its standard input then ends. */
  constructor(command: string, { nodes, redis }: { nodes: readonly string[]; redis: string }, shell: Shell) {
    this.#label = command;
    this.#shell = shell;
    // The user's QUORAL_* variables are meant for another cluster.
    const env = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !name.startsWith('QUORAL_')),
    );
    const args = [KVCLI, '-h', nodes.join(','), '--json', command, `redis://${redis}`, '--follow'];
    const child = spawn(process.execPath, args, { env });
    this.#child = child;
    child.on('error', (error) => shell.say(`${command}: ${error.message}`));
    child.stdin.on('error', (error) => shell.say(`${command}: cannot send "finish": ${error.message}`));
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#output += text;
    });
    createInterface({ input: child.stderr }).on('line', (text) => this.#onLine(text));
    this.#closed = new Promise((resolve) =>
      child.once('close', (code, signal) => {
        this.exitedAtMs = shell.clock.monotonicMs();
        resolve(signal ?? code);
      }),
    );
  }

  /** The kernel keeps the peak, but only while the process runs. */
  sampleMemory(): void {
    if (this.exitedAtMs === undefined)
      this.peakBytes = processBytes(this.#child.pid ?? 0, 'VmHWM') ?? this.peakBytes;
  }

  /** Standard input stays open, as an operator's does. */
  finish(): void {
    this.#isFinishing = true;
    this.#child.stdin.write('finish\n');
  }

  /** Waits for the exit. @throws Error with kvcli's output, unless it was asked to finish and exits with 0. */
  async summary(): Promise<FollowSummary> {
    const exit = await this.#closed;
    if (exit !== 0 || !this.#isFinishing)
      throw new Error(`kvcli ${this.#label} exited with ${exit}\n${this.#output}`.trimEnd());
    const { stored, changes, comparisons }: FollowSummary = JSON.parse(this.#output);
    return { stored, changes, comparisons };
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }

  #onLine(text: string): void {
    const line: Line | undefined = text.startsWith('{"event":') ? JSON.parse(text) : undefined;
    if (line?.event === 'status') this.#onStatus(line);
    else this.#shell.say(`${this.#label}: ${line?.message ?? text}`);
    if (line?.event === 'gap' || line?.event === 'disconnected') this.isReady = false;
    if (line?.event !== 'ready') return;
    this.isReady = true;
    this.readyAtMs ??= this.#shell.clock.monotonicMs();
    this.copiedAtMs ??= this.readyAtMs;
  }

  #onStatus({ phase, keys, lagMs }: Status): void {
    const nowMs = this.#shell.clock.monotonicMs();
    if (phase === 'comparing') this.copiedAtMs ??= nowMs;
    if (this.readyAtMs !== undefined && !this.#isFinishing) this.lagsMs.push(lagMs);
    if (nowMs - this.#saidAtMs < PROGRESS_MS) return;
    this.#saidAtMs = nowMs;
    this.#shell.say(`${this.#label}: ${phase}, ${grouped(keys)} keys, lag ${grouped(lagMs)} ms`);
  }
}
