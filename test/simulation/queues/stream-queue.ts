/** A stream with one consumer group, and readers outside it. */
import { type Reply, show } from '../../clients/resp-reply.ts';
import { checkStream } from '../checkers/streams.ts';
import { pick } from '../fault.ts';
import { itemsOf, textOf } from '../redis-port.ts';
import type { Consumer, WaitPlan } from './consumer.ts';
import type { QueueContext } from './context.ts';
import { elementOf, jobsIn } from './jobs.ts';
import type { Layout } from './layout.ts';
import type { Queue } from './queue.ts';
import type { Disturbances, Entry, StreamHistory, Verdict } from './records.ts';
import type { Sender } from './sender.ts';

const GROUP = 'workers';
const LANE_LENGTH_MAX = 8;

export class StreamQueue implements Queue {
  readonly layout: Layout;
  readonly #context: QueueContext;
  readonly #key: string;
  readonly #history: StreamHistory;
  #lastReadId = '0-0';

  constructor(layout: Layout, context: QueueContext) {
    this.layout = layout;
    this.#context = context;
    this.#key = layout.name;
    const lengthMax = layout.isLane ? LANE_LENGTH_MAX : Infinity;
    this.#history = { lengthMax, appends: [], reads: [], acks: [], last: undefined };
  }

  async prepare(sender: Sender): Promise<boolean> {
    await sender.command(['XGROUP', 'CREATE', this.#key, GROUP, '0', 'MKSTREAM']);
    // After an indeterminate attempt, the next may fail with BUSYGROUP.
    return (await sender.command(['XPENDING', this.#key, GROUP])).outcome === 'ok';
  }

  async push(sender: Sender): Promise<boolean> {
    const { random, jobs } = this.#context;
    const job = jobs.next();
    const trim = this.layout.isLane ? ['MAXLEN', pick(['~', '='], random), `${LANE_LENGTH_MAX}`] : [];
    const words = ['XADD', this.#key, ...trim, '*', 'data', elementOf(job)];
    const sent = await (random.below(4) === 0 ? sender.script(words) : sender.command(words));
    this.#history.appends.push({ ...sent, job, id: sent.reply && textOf(sent.reply) });
    return sent.outcome === 'ok';
  }

  async take(consumer: Consumer, plan: WaitPlan, sender: Sender): Promise<void> {
    const { random } = this.#context;
    // `$` would miss a lane's only push if that arrived first.
    const after = pick(['>', '>', '>', this.#lastReadId, ...(this.layout.isLane ? [] : ['$'])], random);
    const command = after === '>' ? ['XREADGROUP', 'GROUP', GROUP, consumer.name] : ['XREAD'];
    const options = ['COUNT', pick(['1', '10'], random), 'BLOCK', `${plan.timeoutMs}`];
    const wait = await consumer.wait([...command, ...options, 'STREAMS', this.#key, after], plan);
    this.#history.reads.push({ ...wait, after });
    if (wait.ending !== 'served') return;
    const entries = entriesOf(itemsOf(itemsOf(wait.reply!)[0]!)[1]!);
    this.#lastReadId = entries.at(-1)!.id;
    if (after !== '>') return;
    // Some entries stay pending, until a later claim takes them.
    await this.#acknowledge(sender, random.below(6) === 0 ? await this.#claim(sender, consumer) : entries);
  }

  async inspect(sender: Sender): Promise<boolean> {
    const { reply } = await sender.multi([
      ['XRANGE', this.#key, '-', '+'],
      ['XPENDING', this.#key, GROUP, '-', '+', '1000000'],
      ['XINFO', 'GROUPS', this.#key],
    ]);
    if (reply === undefined) return false;
    const [range, pending, groups] = itemsOf(reply) as [Reply, Reply, Reply];
    this.#history.last = {
      entries: entriesOf(range),
      pending: itemsOf(pending).map((each) => textOf(itemsOf(each)[0]!)),
      lastDeliveredId: /"last-delivered-id", "(.*?)"/.exec(show(groups))![1]!,
    };
    return true;
  }

  check(disturbances: Disturbances): Verdict {
    return checkStream(this.#history, disturbances);
  }

  async #claim(sender: Sender, { name }: Consumer): Promise<Entry[]> {
    const { reply } = await sender.command(['XAUTOCLAIM', this.#key, GROUP, name, '2000', '0', 'COUNT', '1']);
    return reply === undefined ? [] : entriesOf(itemsOf(reply)[1]!);
  }

  async #acknowledge(sender: Sender, entries: readonly Entry[]): Promise<void> {
    if (entries.length === 0) return;
    const sent = await sender.command(['XACK', this.#key, GROUP, ...entries.map(({ id }) => id)]);
    for (const { id } of entries) this.#history.acks.push({ ...sent, id });
  }
}

function entriesOf(range: Reply): Entry[] {
  return itemsOf(range).map((entry) => ({ id: textOf(itemsOf(entry)[0]!), job: jobsIn(show(entry)).join() }));
}
