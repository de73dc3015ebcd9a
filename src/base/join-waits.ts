/** The nodes that a node outside a cluster is waiting for, in order to form or join one. */
import { reasonIn } from './network-errors.ts';
import type { Reported } from './template.ts';

export interface JoinWait {
  readonly address: string;
  readonly problem: string;
}

export function joinWaitsOf(problems: ReadonlyMap<string, string>): JoinWait[] {
  return [...problems].map(([address, problem]) => ({ address, problem }));
}

/** Such as `waiting for n3:7400 (connection refused)`. Undefined if there are none. */
export function waitingLine(waits: readonly Reported<JoinWait>[] = []): string | undefined {
  const nodes = waits.map(({ address = '', problem = '' }) => {
    // Only a bare connection error is shortened. A longer explanation that quotes one includes advice.
    const cause = problem.startsWith(`${address}: `) ? problem.slice(address.length + 2) : problem;
    return `${address} (${/[:;] /.test(cause) ? cause : reasonIn(cause)})`;
  });
  return nodes.length === 0 ? undefined : `waiting for ${nodes.join(', ')}`;
}
