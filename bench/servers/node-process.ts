/** A `kvd` process that can be restarted. It exits with the benchmark, even after a crash (`--exit-with-parent`). */

import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parseBytes } from '../../src/base/quantity.ts';
import { missingVariables } from '../../src/os/memory-settings.ts';
import type { Address } from '../../src/ports/network.ts';
import type { Shell } from '../harness/shell.ts';
import { ServerProcess } from './server-process.ts';

const KVD = join(import.meta.dirname, '../../cli/kvd.js');
const STOP_TIMEOUT_MS = 15_000;

export interface NodeSpec {
  readonly name: string;
  readonly address: Address;
  /** The address that its peers connect to. Default: `address`. */
  readonly advertised?: Address | undefined;
  /** Its data directory. */
  readonly data: string;
  /** Extra command-line arguments. */
  readonly options: readonly string[];
  /** The `kvd.js` of another build. Default: this build's. */
  readonly kvd?: string | undefined;
}

/** Whether a build has `--bootstrap-expect`. @param kvd undefined for this build. */
export async function canBootstrapTogether(kvd: string | undefined): Promise<boolean> {
  if (kvd === undefined) return true;
  const { stdout } = await promisify(execFile)(process.execPath, [kvd, '--help']);
  return stdout.includes('--bootstrap-expect');
}

export class NodeProcess extends ServerProcess {
  readonly name: string;
  readonly data: string;
  readonly advertised: Address;
  /** A module that the process imports first, from its next start on. */
  preload: URL | undefined;
  readonly #options: readonly string[];
  readonly #kvd: string;

  constructor(spec: NodeSpec) {
    super(spec.address);
    this.name = spec.name;
    this.data = spec.data;
    this.advertised = spec.advertised ?? spec.address;
    this.#options = spec.options;
    this.#kvd = spec.kvd ?? KVD;
  }

  /** How it exited, and its last output. */
  get exitReport(): string {
    return `node ${this.name} ${this.exitReason}\n${this.output}`.trimEnd();
  }

  /**
   * @param join the seeds. Without seeds or data, the node bootstraps a cluster.
   * @param more arguments for this start only.
   */
  start(join: readonly Address[], more: readonly string[]): void {
    const args = ['--name', this.name, '--listen', this.address, '--data', this.data, ...this.#options];
    if (join.length > 0) args.push('--join', join.join(','));
    const imports = this.preload === undefined ? [] : ['--import', this.preload.href];
    const child = spawn(process.execPath, [...imports, this.#kvd, ...args, ...more, '--exit-with-parent'], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, ...this.#allocatorVariables(), QUORAL_FOUNDER_WAIT: '0' },
    });
    this.attach(child);
  }

  /** `kvd` sets them itself, but not while it has a channel to its parent. */
  #allocatorVariables(): NodeJS.ProcessEnv {
    const at = this.#options.indexOf('--max-memory');
    return at < 0 || this.#kvd !== KVD ? {} : missingVariables(parseBytes(this.#options[at + 1]!) ?? 0);
  }

  /** Shuts the node down gracefully. */
  async stop(shell: Shell): Promise<void> {
    if (this.hasExited) return;
    this.signal('SIGCONT'); // A paused process would not handle SIGTERM.
    this.signal('SIGTERM');
    const timer = shell.clock.setTimer(STOP_TIMEOUT_MS, () => {
      shell.say(`node ${this.name} did not exit within ${STOP_TIMEOUT_MS / 1000} s of SIGTERM; killing it`);
      this.signal('SIGKILL');
    });
    await this.exited;
    shell.clock.clearTimer(timer);
  }
}
