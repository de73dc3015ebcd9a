/**
 * Closes the cluster with a load now and then, as a restore does (`src/docs/backup.md`). Clients race with it to write under a fresh prefix.
 * If the restore's probe finds no key there, none of those writes may succeed, and nor may any command until the load ends.
 */
import { storedKey } from '../../src/base/databases.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { pause } from '../../src/ports/pause.ts';
import type { Body } from '../../src/wire/body.ts';
import { RESTORE } from '../../src/wire/message-type.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import { sendPipeline } from './one-pipeline.ts';
import { withPatience } from './port.ts';
import type { WorkloadContext } from './workload.ts';

const DATABASE = 6;
const EVERY_MS = 4000;
const TIMEOUT_MS = 1500;
const CLOSED_MS = 150;
const RETRY_MS = 50;
/** Each is one pipeline. `#` stands for the round's prefix. */
const WRITES = [
  'SET #a 1',
  'SET #a 1; SET #b 1',
  'INCR #a',
  'INCR #a; INCR #b',
  'MSET #a 1 #b 1',
  'RPUSH #l x',
];
const OTHERS = ['GET #a', 'GET #a; GET #b', 'MGET #a #b', 'DEL #a; GET #a'];
const BULK = ['KEYS #*', 'SCAN 0', 'DBSIZE', 'FLUSHDB'];

export class Loads {
  static readonly CLIENTS = WRITES.length + OTHERS.length + BULK.length;
  readonly problems: string[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = randomStream(context.options.seed, 'loads');
  }

  async run(): Promise<void> {
    const { cluster, endMs } = this.#context;
    for (let round = 0; ; round++) {
      await pause(cluster.clock, this.#random.next() * EVERY_MS);
      if (cluster.clock.monotonicMs() >= endMs) return;
      const run = `load${round}:`;
      const version = (await this.#step({ step: 'inspect' }))?.version;
      if (version === undefined) continue;
      const marker = { backup: run, takenAtMs: 1, prefix: new Uint8Array(0), run, blocks: 0 };
      const begun = await this.#step({ step: 'begin', ...marker, version, loads: true });
      if (begun?.begun !== true) continue;
      await this.#load(run);
      while ((await this.#step({ step: 'finish', run })) === undefined) await pause(cluster.clock, RETRY_MS);
    }
  }

  async #load(run: string): Promise<void> {
    const { cluster, options } = this.#context;
    const succeeded: string[] = [];
    const send = async (node: string, line: string, afterMs: number): Promise<void> => {
      await pause(cluster.clock, afterMs);
      const onSuccess = () => succeeded.push(`${line} has succeeded on ${node}`);
      await sendPipeline(cluster, { node, database: DATABASE, line: line.replaceAll('#', run), onSuccess });
    };
    // The agreement on the load takes a few round trips.
    const raceMs = this.#random.next() * 20 * options.delayMs[1];
    for (const node of cluster.names) void send(node, pick(WRITES, this.#random), raceMs);
    const epoch = (await this.#step({ step: 'load', run }))?.epoch;
    if (epoch === undefined || !(await this.#isEmpty(run, epoch))) return;
    for (const line of [...WRITES, ...OTHERS, ...BULK]) void send(pick(cluster.names, this.#random), line, 0);
    await pause(cluster.clock, CLOSED_MS);
    this.problems.push(
      ...succeeded.map((text) => `loads: ${text}, although the probe of ${run} has found no key`),
    );
  }

  async #isEmpty(run: string, epoch: unknown): Promise<boolean> {
    const prefix = storedKey(DATABASE, Buffer.from(run));
    let cursor: unknown;
    do {
      const page = await this.#step({ step: 'probe', prefix, cursor, epoch });
      if (page === undefined || page.found === true) return false;
      cursor = page.cursor ?? undefined;
    } while (cursor !== undefined);
    return true;
  }

  /** @returns undefined if it has failed. */
  async #step(request: Body): Promise<Body | undefined> {
    const { cluster, history, transcript } = this.#context;
    const node = pick(cluster.names, this.#random);
    const client = cluster.client(node);
    const answer = await withPatience(cluster.clock, TIMEOUT_MS, client.call(RESTORE, request));
    client.close();
    history.count(`restore step ${request.step}`, answer, cluster.clock.monotonicMs());
    const text =
      answer.kind === 'error'
        ? answer.message
        : answer.kind === 'result' && answer.body.found
          ? 'found'
          : 'done';
    transcript.tell(`load@${node}`, `${request.step} → ${text}`);
    return answer.kind === 'result' ? answer.body : undefined;
  }
}
