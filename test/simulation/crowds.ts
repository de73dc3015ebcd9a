/**
 * Sends several pipelines and single commands to the same two keys at once, so that groups meet promises, intents, reads, scans and each
 * other. Only the audit judges what the replicas do then.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { pause } from '../../src/ports/pause.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import { sendPipeline } from './one-pipeline.ts';
import type { WorkloadContext } from './workload.ts';

const DATABASE = 8;
const CROWD = 4;
const THINK_MS = 150;
const GROUPS = [
  'SET x 1; SET y 1',
  'DEL x; SET y 2',
  'GET x; SET y 3; GET y',
  'INCR x; SET y 4',
  'SET x 5 PX 20; DEL y',
];
const OTHERS = [
  'INCR x',
  'INCR y',
  'GETDEL x',
  'GET x',
  'GET y',
  'SET y 6',
  'MSET x 7 y 7',
  'MGET x y',
  'KEYS *',
  'SCAN 0',
  'DBSIZE',
];

export class Crowds {
  static readonly CLIENTS = 2 * CROWD;
  readonly problems: readonly string[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = randomStream(context.options.seed, 'crowds');
  }

  async run(): Promise<void> {
    const { cluster, endMs } = this.#context;
    while (cluster.clock.monotonicMs() < endMs) {
      await Promise.all(
        Array.from({ length: CROWD }, (_, i) =>
          this.#send(pick(i % 2 === 0 ? GROUPS : OTHERS, this.#random)),
        ),
      );
      await pause(cluster.clock, this.#random.next() * THINK_MS);
    }
  }

  #send(line: string): Promise<void> {
    const { cluster, history } = this.#context;
    const onSuccess = () =>
      history.count('command of a crowd', { kind: 'absent' }, cluster.clock.monotonicMs());
    return sendPipeline(cluster, {
      node: pick(cluster.names, this.#random),
      database: DATABASE,
      line,
      onSuccess,
    });
  }
}
