/** Processes of `floor-node.ts` in a ring, for as long as a comparison runs: each asks the next one. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { definite } from '../../src/base/errors.js';
import type { Address } from '../../src/ports/network.js';
import { freeAddress } from '../node-process.js';
import type { Shell } from '../shell.js';
import type { Contestant } from './turns.js';

const PROGRAM = new URL('./floor-node.js', import.meta.url);

export class FloorGroup implements Contestant {
  readonly replicasAwaited = 0;
  readonly addresses: Address[] = [];
  readonly #children: ChildProcess[] = [];

  get pids(): number[] {
    return this.#children.map(({ pid }) => pid ?? 0);
  }

  /** Resolves when all of them listen. @throws KvError `CONNECT_FAILED` when one ends instead. */
  async start(size: number, valueBytes: number, shell: Shell): Promise<this> {
    const { addresses } = this;
    while (addresses.length < size) {
      const address = await freeAddress(shell);
      if (!addresses.includes(address)) addresses.push(address);
    }
    for (const [i, address] of addresses.entries()) {
      const child = fork(PROGRAM, [address, addresses[(i + 1) % size]!, `${valueBytes}`]);
      this.#children.push(child);
      const [said] = await Promise.race([once(child, 'message'), once(child, 'exit')]);
      if (said !== 'listening') throw definite('CONNECT_FAILED', `the floor did not come up at ${address}`);
    }
    return this;
  }

  stop(): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }
}
