import { Coordinator } from '../../src/replication/coordinator.ts';
import type { Scenario } from './scenario.ts';

/** A run in which no atomic operation gets through that would put a damaged record right at once: it has to be done the slow way. */
export function neverWrittenAgain(run: Scenario['run']): Scenario['run'] {
  return async (world) => {
    const { rewrite: settle } = Coordinator.prototype;
    Coordinator.prototype.rewrite = async () => {};
    try {
      await run(world);
    } finally {
      Coordinator.prototype.rewrite = settle;
    }
  };
}
