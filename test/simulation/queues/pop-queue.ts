/** A queue of two lists or two sorted sets, with all eight blocking pops. */
import { show } from '../../clients/resp-reply.ts';
import { checkPops } from '../checkers/pops.ts';
import { pick } from '../fault.ts';
import { itemsOf } from '../redis-port.ts';
import type { Consumer, WaitPlan } from './consumer.ts';
import type { QueueContext, Words } from './context.ts';
import { elementOf, jobsIn, numberOfJob } from './jobs.ts';
import { type Layout, popKeysOf } from './layout.ts';
import type { Queue } from './queue.ts';
import type { Disturbances, PopHistory, Verdict } from './records.ts';
import type { Sender, Sent } from './sender.ts';

const JOBS_PER_PUSH = [1, 1, 1, 1, 2, 6] as const;
const COUNT = 3;
/** Lowercase words are placeholders. A move has only one source. */
const POPS = {
  list: [
    { form: 'BLPOP keys timeout', takesOldest: true },
    { form: 'BRPOP keys timeout', takesOldest: false },
    { form: 'BLMPOP timeout numkeys keys LEFT COUNT count', takesOldest: true },
    { form: 'BLMOVE keys destination LEFT RIGHT timeout', takesOldest: true },
    { form: 'BRPOPLPUSH keys destination timeout', takesOldest: false },
  ],
  zset: [
    { form: 'BZPOPMIN keys timeout', takesOldest: true },
    { form: 'BZPOPMAX keys timeout', takesOldest: false },
    { form: 'BZMPOP timeout numkeys keys MIN COUNT count', takesOldest: true },
  ],
} as const;

export class PopQueue implements Queue {
  readonly layout: Layout;
  readonly #context: QueueContext;
  readonly #keys: ReturnType<typeof popKeysOf>;
  readonly #isList: boolean;
  readonly #history: PopHistory = { pushes: [], pops: [], snapshots: [] };
  /** Pushes go to the keys of the latest pop, so that they wake the consumer of a lane. */
  #awaited: readonly string[];

  constructor(layout: Layout, context: QueueContext) {
    this.layout = layout;
    this.#context = context;
    this.#keys = popKeysOf(layout);
    this.#isList = layout.type === 'list';
    this.#awaited = [this.#keys.high];
  }

  async push(sender: Sender): Promise<boolean> {
    const { random } = this.#context;
    const { high, low, staged } = this.#keys;
    const key = pick(this.#awaited, random);
    switch (random.below(8)) {
      case 0:
        return this.#add([key], ([words]) => sender.script(words!));
      case 1:
        return this.#add([low, high], (commands) => sender.multi(commands));
      case 2:
        return (
          (await this.#add([staged], ([words]) => sender.command(words!))) &&
          (await sender.command(['RENAMENX', staged, key])).outcome === 'ok'
        );
      default:
        return this.#add([key], ([words]) => sender.command(words!));
    }
  }

  async take(consumer: Consumer, plan: WaitPlan): Promise<void> {
    const { random } = this.#context;
    const { high, low, active } = this.#keys;
    const { form, takesOldest } = pick<{ form: string; takesOldest: boolean }>(
      this.#isList ? POPS.list : POPS.zset,
      random,
    );
    const destination = form.includes('destination') ? active : undefined;
    const count = form.includes('count') ? COUNT : 1;
    const keys =
      destination === undefined && random.below(2) === 0 ? [high, low] : [pick([high, low], random)];
    const values: Record<string, unknown> = {
      keys,
      numkeys: keys.length,
      count,
      destination,
      timeout: plan.timeoutMs / 1000,
    };
    const words = form
      .split(' ')
      .flatMap((word) => values[word] ?? word)
      .map(String);
    this.#awaited = keys;
    const wait = await consumer.wait(words, plan);
    this.#history.pops.push({ ...wait, keys, count, takesOldest, destination });
  }

  async inspect(sender: Sender): Promise<boolean> {
    const keys = Object.values(this.#keys);
    const { reply, ...call } = await sender.multi(
      keys.map((key) => [this.#isList ? 'LRANGE' : 'ZRANGE', key, '0', '-1']),
    );
    if (reply === undefined) return false;
    const contents = itemsOf(reply).flatMap((range, i) =>
      jobsIn(show(range)).map((job) => ({ key: keys[i]!, job })),
    );
    this.#history.snapshots.push({ ...call, contents });
    return true;
  }

  check(disturbances: Disturbances): Verdict {
    return checkPops(this.#history, disturbances);
  }

  /** @param send runs the commands, one for each key, atomically. */
  async #add(keys: readonly string[], send: (commands: Words[]) => Promise<Sent>): Promise<boolean> {
    const { random, jobs } = this.#context;
    const length = this.layout.isLane ? 1 : pick(JOBS_PER_PUSH, random);
    const added = keys.map((key) => ({ key, names: Array.from({ length }, () => jobs.next()) }));
    const sent = await send(added.map(({ key, names }) => this.#pushCommand(key, names)));
    for (const { key, names } of added)
      for (const job of names) this.#history.pushes.push({ ...sent, key, job });
    return sent.outcome === 'ok';
  }

  #pushCommand(key: string, jobs: readonly string[]): Words {
    return this.#isList
      ? ['RPUSH', key, ...jobs.map(elementOf)]
      : ['ZADD', key, ...jobs.flatMap((job) => [`${numberOfJob(job)}`, elementOf(job)])];
  }
}
