/** `npm run bench -- views` */
import { z } from 'zod';
import type { KvClient, View } from '../../../src/client/index.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { integer } from '../../harness/options.ts';
import { DATA, FSYNC, nodeCount } from '../../harness/shared-options.ts';
import { median } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { type Column, duration, grouped, table } from '../../harness/table.ts';
import { openLibrary } from '../../protocols/library.ts';

const Order = z.object({
  user: z.string(),
  items: z.array(z.object({ name: z.string(), seats: z.int(), price: z.number() })),
});
type Order = z.infer<typeof Order>;

/** Orders of about 100 bytes, 10 kB and 1 MB. */
const ITEM_COUNTS = [2, 220, 21_000];
const LISTED = 10;
const TURN_MS = 20;
const WARM_UP_ROUNDS = 3;
const FORMS = ['plain', 'JSON', 'Zod', 'MessagePack'] as const;

type Calls = Readonly<Record<string, () => Promise<unknown>>>;

interface Row {
  readonly call: string;
  readonly valueBytes: number;
  /** The median time of a call in each of the forms. */
  readonly us: readonly number[];
}

const COLUMNS: readonly Column<Row>[] = [
  ['call', (row) => row.call],
  ['value bytes', (row) => grouped(row.valueBytes)],
  ['plain', (row) => duration(row.us[0]!)],
  ...FORMS.slice(1).map((form, i): Column<Row> => [form, ({ us }) => `${(us[i + 1]! / us[0]!).toFixed(2)}×`]),
];

export const viewsSuite = defineSuite({
  name: 'views',
  summary: "the cost of the client library's typed views",
  about: `
Times each call of a typed view against the plain call with JSON.stringify and JSON.parse, one call at a time, on a
temporary cluster. The views store JSON, JSON with a Zod schema, and MessagePack. The four forms take turns.`,
  options: {
    Cluster: { nodes: nodeCount(3), fsync: FSYNC, dataParent: DATA },
    Load: { rounds: integer('rounds', 25, [1, 1000], 'turns of each form') },
  },

  async run(settings, host) {
    const { addresses } = await host.startCluster(settings);
    const kv = await openLibrary(addresses[0]!, 10_000, host);
    const rows: Row[] = [];
    for (const length of ITEM_COUNTS) {
      const items = Array.from({ length }, (_, i) => ({ name: `concert ${i}`, seats: 2, price: 49.5 }));
      const order = { user: 'ada', items };
      const valueBytes = JSON.stringify(order).length;
      host.shell.say(`values of ${grouped(valueBytes)} bytes`);
      const views = [
        kv.view<Order>('json'),
        kv.view('zod', { value: Order }),
        kv.view<Order>('packed', { codec: 'msgpack' }),
      ];
      const forms = [await plainCalls(kv, order)];
      for (const view of views) forms.push(await viewCalls(kv, view, order));
      for (const call of Object.keys(forms[0]!)) {
        const calls = forms.map((form) => form[call]!);
        rows.push({ call, valueBytes, us: await timeInTurns(calls, settings.rounds, host.shell.clock) });
      }
    }
    return { rows };
  },

  report: ({ rows }) => ['', ...table(rows, COLUMNS)],
});

async function plainCalls(kv: KvClient, order: Order): Promise<Calls> {
  for (let i = 0; i < LISTED; i++) await kv.set(`plain:ada:${i}`, JSON.stringify(order));
  const key = 'plain:ada:0';
  return {
    get: async () => JSON.parse((await kv.get(key))!),
    set: () => kv.set(key, JSON.stringify(order)),
    setIfPresent: () => kv.setIfPresent(key, JSON.stringify(order)),
    update: () => kv.update(key, (text) => JSON.stringify(JSON.parse(text!))),
    [`list ${LISTED}`]: async () =>
      (await kv.list({ prefix: 'plain:ada:', values: true }).toArray()).map((entry) =>
        JSON.parse(entry.valueText!),
      ),
    'watch, first event': async () => {
      for await (const { valueText } of kv.watch(key)) return JSON.parse(valueText!);
    },
    'transaction, get and set': () =>
      kv.transaction(async (tx) => tx.set(key, JSON.stringify(JSON.parse((await tx.get(key))!)))),
  };
}

async function viewCalls(kv: KvClient, view: View<Order>, order: Order): Promise<Calls> {
  for (let i = 0; i < LISTED; i++) await view.set(['ada', i], order);
  const key = ['ada', 0];
  return {
    get: () => view.get(key),
    set: () => view.set(key, order),
    setIfPresent: () => view.setIfPresent(key, order),
    update: () => view.update(key, (value) => value),
    [`list ${LISTED}`]: () => view.list({ prefix: ['ada'] }).toArray(),
    'watch, first event': async () => {
      await using watch = view.watch(key);
      return await watch.next();
    },
    'transaction, get and set': () =>
      kv.transaction(async (tx) => view.in(tx).set(key, (await view.in(tx).get(key))!)),
  };
}

async function timeInTurns(
  calls: readonly (() => Promise<unknown>)[],
  rounds: number,
  clock: Clock,
): Promise<number[]> {
  const timesUs = calls.map((): number[] => []);
  for (let round = -WARM_UP_ROUNDS; round < rounds; round++)
    for (const [i, call] of calls.entries()) {
      const endMs = clock.monotonicMs() + TURN_MS;
      for (let startMs = clock.monotonicMs(); startMs < endMs; startMs = clock.monotonicMs()) {
        await call();
        if (round >= 0) timesUs[i]!.push((clock.monotonicMs() - startMs) * 1000);
      }
    }
  return timesUs.map((times) => median(times)!);
}
