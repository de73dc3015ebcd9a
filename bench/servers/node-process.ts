/**
 * One node of a cluster of ours: a command line, and one process after another that runs it. It ends with this process,
 * however that ends (`--exit-with-parent`).
 *
 * States: made → (start) running → (end, a signal, its own fault) ended → (start) running …
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Address } from '../../src/ports/network.js';
import type { Shell } from '../harness/shell.js';
import { ServerProcess } from './server-process.js';

const KVD = fileURLToPath(new URL('../../cli/kvd.js', import.meta.url));
const STOP_TIMEOUT_MS = 15_000;

export interface NodeSpec {
  readonly name: string;
  readonly address: Address;
  /** Its data directory. */
  readonly data: string;
  /** Further words of the command line. */
  readonly options: readonly string[];
  /** The `kvd.js` of another build. Default: this build's. */
  readonly kvd?: string | undefined;
}

export class NodeProcess extends ServerProcess {
  readonly name: string;
  readonly data: string;
  readonly #options: readonly string[];
  readonly #kvd: string;

  constructor(spec: NodeSpec) {
    super(spec.address);
    this.name = spec.name;
    this.data = spec.data;
    this.#options = spec.options;
    this.#kvd = spec.kvd ?? KVD;
  }

  /** How it ended, and its last words. */
  get obituary(): string {
    return `node ${this.name} ${this.exitReason}\n${this.output}`.trimEnd();
  }

  /** @param join members to join by; none founds a cluster, when there is no data. */
  start(join: readonly Address[]): void {
    const args = ['--name', this.name, '--listen', this.address, '--data', this.data, ...this.#options];
    if (join.length > 0) args.push('--join', join.join(','));
    const child = spawn(process.execPath, [this.#kvd, ...args, '--exit-with-parent'], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, QUORAL_FOUNDER_WAIT: '0' },
    });
    this.attach(child);
  }

  /** Ends it in good order. */
  async stop(shell: Shell): Promise<void> {
    if (this.hasExited) return;
    this.signal('SIGCONT'); // One that stands still would not hear of its end.
    this.signal('SIGTERM');
    const timer = shell.clock.setTimer(STOP_TIMEOUT_MS, () => {
      shell.say(`node ${this.name} did not exit within ${STOP_TIMEOUT_MS / 1000} s of SIGTERM; killing it`);
      this.signal('SIGKILL');
    });
    await this.exited;
    shell.clock.clearTimer(timer);
  }
}
