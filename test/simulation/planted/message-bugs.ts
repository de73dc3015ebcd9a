/** Rules that make messages follow the order of their commits. */
import { MessageOrder } from '../../../src/gateway/redis/execution/message-order.ts';
import { ScriptBatches } from '../../../src/gateway/redis/pipeline/script-batches.ts';
import { Publishing } from '../../../src/transactions/sharing/publishing.ts';
import type { GivenOptions } from '../options.ts';
import { simulated } from './finders.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';

const CALM: GivenOptions = {
  pubsub: true,
  nodes: 5,
  replicas: 3,
  weights: [1, 1, 1, 1, 1],
  clients: 1,
  delayMs: [0.1, 60],
  fsync: 'never',
  requestsMax: 100_000,
  repairEveryMs: 0,
  changeEveryMs: 0,
  virtualSeconds: 1,
  faults: [],
};

export const MESSAGE_BUGS: readonly PlantedBug[] = [
  {
    name: 'messages: a transaction publishes after its release, without a turn',
    run: simulated(CALM),
    violation: /^messages: .* against the order of the commits/,
    plant: () => patch(Publishing.prototype, { async takeTurn() {}, async send() {} }),
  },
  {
    name: 'messages: a pipelined script publishes before an earlier one has ended',
    run: simulated({ ...CALM, pipelineMode: 'fenced' }),
    violation: /^messages: .* against the order of connection/,
    plant: () =>
      undoAll(
        patch(MessageOrder.prototype, { isFirst: () => true }),
        patch(ScriptBatches.prototype, { hasEarlier: () => false }),
      ),
  },
];
