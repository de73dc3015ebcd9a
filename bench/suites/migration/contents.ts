/** Fills a store with a dataset, and checks a store against one without the help of kvcli. */
import { isDeepStrictEqual } from 'node:util';
import type { Shell } from '../../harness/shell.ts';
import { grouped } from '../../harness/table.ts';
import { execute, type Redis } from '../../protocols/ioredis.ts';
import { type Dataset, EXPIRES } from './dataset.ts';

const BATCH_COMMANDS = 500;
const PROGRESS_MS = 5000;
const SAMPLE_KEYS = 10_000;
const DIFFERENCES_MAX = 10;
const REPLY_CHARACTERS_MAX = 120;

export async function fill(client: Redis, dataset: Dataset, { clock, say }: Shell): Promise<void> {
  let saidAtMs = clock.monotonicMs();
  for (const batch of batches(dataset.load())) {
    await execute(client.pipeline(batch));
    if (clock.monotonicMs() - saidAtMs < PROGRESS_MS) continue;
    saidAtMs = clock.monotonicMs();
    say(`${grouped(await client.dbsize())} keys written`);
  }
}

/** Describes the first few differences; empty if there are none. */
export async function differences(client: Redis, dataset: Dataset): Promise<string[]> {
  const keys = await client.dbsize();
  const found = keys === dataset.keyCount ? [] : [`dbsize returned ${keys}, not ${dataset.keyCount}`];
  for (const batch of batches(dataset.expectations(SAMPLE_KEYS))) {
    const replies = await execute(client.pipeline(batch.map(({ command }) => command)));
    for (const [i, { command, reply }] of batch.entries()) {
      const actual = replies[i];
      if (reply === EXPIRES ? Number(actual) > 0 : isDeepStrictEqual(actual, reply)) continue;
      found.push(`${command.join(' ')} returned ${brief(actual)}, not ${brief(reply)}`);
      if (found.length === DIFFERENCES_MAX) return found;
    }
  }
  return found;
}

function brief(reply: unknown): string {
  return JSON.stringify(reply).slice(0, REPLY_CHARACTERS_MAX);
}

function* batches<T>(items: Iterable<T>): Generator<T[]> {
  let batch: T[] = [];
  for (const item of items) {
    if (batch.push(item) < BATCH_COMMANDS) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}
