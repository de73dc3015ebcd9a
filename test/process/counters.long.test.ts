/**
 * Fifty clients' worth of increments on real nodes, each of which is killed with kill −9 in the middle of them: what was acknowledged is
 * counted once, and what is unknown once or never.
 */
import { setTimeout as delay } from 'node:timers/promises';
import t from 'tap';
import { KvError } from '../../src/client/index.ts';
import { RealCluster } from '../support/real-cluster.ts';

const KEYS = 100;
const WORKERS = 50;

class Ledger {
  readonly key: string;
  /** The sums that were answered. */
  readonly sums = new Set<number>();
  acknowledged = 0;
  unknown = 0;

  constructor(key: string) {
    this.key = key;
  }

  /** What is wrong with what the key holds at the end. */
  problemWith(value: number): string | undefined {
    const most = this.acknowledged + this.unknown;
    if (this.sums.size < this.acknowledged) return `${this.key}: a sum was answered twice`;
    if (value >= this.acknowledged && value <= most) return undefined;
    return `${this.key} is ${value}, not ${this.acknowledged} to ${most}`;
  }
}

t.test('no increment is lost, and none counts twice', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const kv = await cluster.client({ timeoutMs: 5000 });
  const ledgers = Array.from({ length: KEYS }, (_, i) => new Ledger(`counter ${i}`));
  let isOver = false;
  let turn = 0;
  const refused: string[] = [];
  const work = async (): Promise<void> => {
    while (!isOver) {
      const ledger = ledgers[turn++ % KEYS]!;
      try {
        ledger.sums.add(await kv.increment(ledger.key));
        ledger.acknowledged++;
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        if (error.definite) refused.push(error.message);
        else ledger.unknown++;
      }
    }
  };
  const workers = Promise.all(Array.from({ length: WORKERS }, work));
  for (const { name } of cluster.nodes) {
    await delay(1000);
    await cluster.kill(name);
    await delay(1500);
    await cluster.restart(name);
    await cluster.agree();
  }
  await delay(1000);
  isOver = true;
  await workers;
  const values = await kv.getMany(ledgers.map(({ key }) => key));
  const problems = ledgers.flatMap((ledger, i) => ledger.problemWith(Number(values[i])) ?? []);
  t.strictSame(problems, []);
  t.strictSame(refused, [], 'with two replicas alive, everything can be done');
  const sum = (field: 'acknowledged' | 'unknown') =>
    ledgers.reduce((total, ledger) => total + ledger[field], 0);
  t.comment(`${sum('acknowledged')} acknowledged, ${sum('unknown')} unknown`);
  t.ok(sum('acknowledged') > 1000);
});
