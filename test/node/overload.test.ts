/** What a node answers that is asked for more than the cluster can do in time. */
import t, { type Test } from 'tap';
import { Cluster } from '../support/cluster.ts';
import type { Answer } from '../support/frame-client.ts';
import { brief } from '../support/frame-client.ts';
import { sampleOf } from '../support/long.ts';

for (const seed of sampleOf([1, 2, 7], 3))
  t.test(`an overloaded node refuses requests that would time out, and soon recovers (seed ${seed})`, (t) =>
    overload(t, seed),
  );

async function overload(t: Test, seed: number): Promise<void> {
  const cluster = await Cluster.formed({ seed });
  const client = cluster.client('a');
  /** 200 sets every 100 ms, whatever becomes of those before. */
  const ask = async (durationMs: number): Promise<string[]> => {
    const answers: Promise<Answer>[] = [];
    for (let ms = 0; ms < durationMs; ms += 100) {
      for (let i = 0; i < 200; i++) answers.push(client.set(`k${i}`, 'v'));
      await cluster.run(100);
    }
    return (await cluster.until(Promise.all(answers))).map(brief);
  };
  const delay = (delayMs: readonly [number, number] | undefined): void => {
    for (const pair of ['ab', 'ac', 'bc']) cluster.network.setDelay(pair[0]!, pair[1]!, delayMs);
  };
  t.strictSame(new Set(await ask(1000)), new Set(['done']));
  delay([500, 600]);
  const outcomes = await ask(5000);
  // Nothing is refused before the first slow reply. Each peer looks stalled at times, but a second round trip would miss the deadline.
  t.strictSame(new Set(outcomes.slice(0, 10 * 200)), new Set(['done']));
  t.strictSame(new Set(outcomes.slice(10 * 200)), new Set(['done', 'BUSY!']));
  delay(undefined);
  await cluster.run(2000);
  t.strictSame(new Set(await ask(1000)), new Set(['done']));
}
