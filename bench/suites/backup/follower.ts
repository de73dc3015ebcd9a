/** `kvcli backup --follow` as a child process, and the files that it has written. */

import { Chain } from '../../../cli/backup/chain/chain.ts';
import { definite } from '../../../src/base/errors.ts';
import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Shell } from '../../harness/shell.ts';
import { KVCLI } from '../../servers/kvcli.ts';
import { ServerProcess } from '../../servers/server-process.ts';

const POLL_MS = 100;

/** The totals of a directory. */
export interface Written {
  /** Those taken from the nodes, and not those merged from increments. */
  readonly fulls: number;
  readonly increments: number;
  readonly bytes: number;
}

export class Follower {
  readonly process: ServerProcess;
  readonly #directory: string;

  /** Starts at once. */
  constructor(addresses: readonly Address[], directory: string, everyS: number) {
    this.#directory = directory;
    const program = { name: process.execPath, env: {} };
    const args = ['-h', addresses.join(','), 'backup', '--follow', directory, '--every', `${everyS}s`];
    this.process = ServerProcess.withWatchdog(program, addresses[0]!, [KVCLI, ...args]);
  }

  get problem(): string | undefined {
    return this.process.hasExited ? `kvcli backup --follow exited\n${this.process.output}` : undefined;
  }

  async written(): Promise<Written> {
    const chain = await Chain.list(this.#directory, undefined);
    const increments = chain.files.filter(({ kind }) => kind === 'increment').length;
    let bytes = 0;
    for (const file of chain.files) bytes += await chain.bytesOf(file);
    return { fulls: chain.moments.length - increments, increments, bytes };
  }

  /** Waits for one more file of this kind. @throws KvError if kvcli exits first. */
  async untilNext(kind: 'fulls' | 'increments', { clock }: Shell): Promise<Written> {
    const before = await this.written();
    for (;;) {
      await pause(clock, POLL_MS);
      if (this.problem !== undefined) throw definite('CONNECT_FAILED', this.problem);
      const written = await this.written();
      if (written[kind] > before[kind]) return written;
    }
  }

  stop(): Promise<void> {
    return this.process.kill();
  }
}
