/**
 * Clients count while one node after the other is killed with kill −9, and send again what was not answered, to whichever node. Each
 * increment takes effect once: the counters are what was acknowledged, and no two increments get the same answer.
 */
import { setTimeout as delay } from 'node:timers/promises';
import t from 'tap';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import { FrameClient } from '../support/frame-client.ts';
import { inFull } from '../support/long.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { attemptsOf } from '../support/request-ids.ts';

const CLIENTS = 20;
const COUNTERS = 30;
const KILLS = inFull(4, 2);
const BUDGET_MS = 1000;
/** How long an increment is retried. */
const TRIED_MS_MAX = 3900;

class Counter {
  readonly key: string;
  /** What increments were answered. */
  readonly sums: number[] = [];
  /** Increments with an indeterminate outcome. */
  unknown = 0;

  constructor(key: string) {
    this.key = key;
  }
}

t.test('every increment takes effect once, whichever node is killed', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const counters = Array.from({ length: COUNTERS }, (_, i) => new Counter(`counter:${i}`));
  const end = new AbortController();
  let repeated = 0;

  const increment = async (
    clients: readonly FrameClient[],
    counter: Counter,
    number: number,
    sequence: number,
  ): Promise<void> => {
    const startMs = performance.now();
    const { first, retry } = attemptsOf(number, sequence, Date.now());
    for (let tries = 0, isOpen = false; ; tries++) {
      if (performance.now() - startMs > TRIED_MS_MAX) {
        if (isOpen) counter.unknown++;
        return;
      }
      const client = clients[(sequence + tries) % clients.length]!;
      const body = { op: 'increment', budget: BUDGET_MS, ...(isOpen ? retry : first) };
      const answer = await client.call(CHANGE, body, counter.key);
      if (answer.kind === 'result' && answer.body.refused === true) {
        if (isOpen) counter.unknown++;
        return;
      }
      if (answer.kind === 'result') {
        if (isOpen) repeated++;
        counter.sums.push(Number(answer.body.value));
        return;
      }
      if (answer.kind === 'error' && !answer.definite) isOpen = true;
      await delay(20);
    }
  };

  const run = async (number: number): Promise<void> => {
    const clients = cluster.addresses.map(
      (address) => new FrameClient(new SystemClock(), new TcpNetwork(), address),
    );
    for (let i = number + 1; !end.signal.aborted; i++)
      await increment(clients, counters[i % COUNTERS]!, number + 1, i);
    for (const client of clients) client.close();
  };
  const running = Promise.all(Array.from({ length: CLIENTS }, (_, number) => run(number)));

  for (let kill = 0; kill < KILLS; kill++) {
    await delay(1500);
    const { name } = cluster.nodes[kill % 3]!;
    await cluster.kill(name);
    await delay(700);
    await cluster.restart(name);
  }
  await delay(1500);
  end.abort();
  await running;

  const client = await cluster.client();
  const wrong: string[] = [];
  for (const { key, sums, unknown } of counters) {
    const value = Number((await client.get(key)) ?? 0);
    const isExact = value >= sums.length && value <= sums.length + unknown;
    if (!isExact) wrong.push(`${key} is ${value}: ${sums.length} acknowledged, ${unknown} unknown`);
    if (new Set(sums).size !== sums.length) wrong.push(`${key}: two increments had the same answer`);
  }
  const all = counters.reduce((sum, { sums }) => sum + sums.length, 0);
  const unknown = counters.reduce((sum, each) => sum + each.unknown, 0);
  t.strictSame(
    wrong,
    [],
    `${all} increments, ${repeated} of them after an indeterminate attempt, ${unknown} unknown`,
  );
  t.ok(all > 100);
});
