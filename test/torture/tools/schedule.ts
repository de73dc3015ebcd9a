/** The order in which tools meet faults. In each round, every tool meets every fault that concerns it. */
import type { Random } from '../../../src/ports/random.ts';
import { NODES_AT_START, shuffled } from '../faults.ts';
import { NODE_FAULTS, REDIS, REDIS_FAULTS, type ToolFault } from './faults.ts';
import { SCENARIOS, type ToolName } from './scenarios.ts';

export interface TrialPlan {
  readonly tool: ToolName;
  readonly fault: ToolFault;
  /** The server that suffers the fault: a node, or Redis. */
  readonly victim: string;
  /** A healthy node, which the application and the comparisons use. */
  readonly bystander: string;
  /** The node that the tool is given. */
  readonly entry: string;
  readonly seed: number;
}

export function trialsPerRound(tools: readonly ToolName[]): number {
  return tools.flatMap(faultsOf).length;
}

/** An endless sequence that depends only on its arguments. The tools take turns. */
export function* trialSchedule(tools: readonly ToolName[], random: Random): Generator<TrialPlan, never> {
  const members = Array.from({ length: NODES_AT_START }, (_, i) => `n${i + 1}`);
  for (;;) {
    const queues = shuffled(tools, random).map((tool) => ({ tool, left: shuffled(faultsOf(tool), random) }));
    while (queues.some(({ left }) => left.length > 0))
      for (const { tool, left } of queues.filter((queue) => queue.left.length > 0)) {
        const [node, bystander, third] = shuffled(members, random) as [string, string, string];
        const entry = random.next() < SCENARIOS[tool].faultyEntryShare ? node : third;
        const { make, victim = node } = left.pop()!;
        yield { tool, fault: make(victim), victim, bystander, entry, seed: random.u32() };
      }
  }
}

function faultsOf(tool: ToolName): { make(victim: string): ToolFault; victim?: string }[] {
  const ofRedis = SCENARIOS[tool].usesRedis ? REDIS_FAULTS : [];
  return [...NODE_FAULTS.map((make) => ({ make })), ...ofRedis.map((make) => ({ make, victim: REDIS }))];
}
