/** The baseline of `compare redis --floor`: a ring of `baseline-node.ts` processes, each of which queries the next. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { definite } from '../../src/base/errors.ts';
import type { Address } from '../../src/ports/network.ts';
import { freeAddresses } from './free-ports.ts';

const PROGRAM = new URL('./baseline-node.js', import.meta.url);

export class BaselineGroup {
  readonly addresses: Address[] = [];
  readonly #children: ChildProcess[] = [];

  get pids(): number[] {
    return this.#children.map(({ pid }) => pid ?? 0);
  }

  /** Resolves once all processes listen. @throws KvError `CONNECT_FAILED` if one exits instead. */
  async start(size: number, valueBytes: number): Promise<void> {
    const { addresses } = this;
    addresses.push(...(await freeAddresses(size)));
    for (const [i, address] of addresses.entries()) {
      const child = fork(PROGRAM, [address, addresses[(i + 1) % size]!, `${valueBytes}`]);
      this.#children.push(child);
      const [message] = await Promise.race([once(child, 'message'), once(child, 'exit')]);
      if (message !== 'listening')
        throw definite('CONNECT_FAILED', `the baseline process failed to start at ${address}`);
    }
  }

  stop(): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }
}
