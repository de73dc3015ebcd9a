/** Transactions on as much data as a node of 512 MiB admits. Each replaces existing values, which is the costlier case. */
import { execute } from '../../protocols/ioredis.ts';
import {
  expectCount,
  expectItems,
  expectKeys,
  numbered,
  type Scene,
  type Situation,
  type Situations,
} from './situation.ts';

const BYTES_PER_PIPELINE = 256 * 1024;
const PAGE_BYTES = 20_000;
const LARGE_VALUES = 4;
const PURGE = "for i = 0, ARGV[2] - 1 do redis.call('del', ARGV[1] .. i) end";

/** Calls `visit` on consecutive groups of indexes, whose values are small enough together for the ordinary path. */
async function inGroups(count: number, bytes: number, visit: (indexes: number[]) => Promise<unknown>) {
  const width = Math.ceil(BYTES_PER_PIPELINE / bytes);
  for (let first = 0; first < count; first += width)
    await visit(Array.from({ length: Math.min(width, count - first) }, (_, i) => first + i));
}

function setAll({ name, redis }: Scene, count: number, bytes: number): Promise<void> {
  const value = 'x'.repeat(bytes);
  return inGroups(count, bytes, (indexes) =>
    execute(redis.pipeline(indexes.map((index) => ['set', `${name}:${index}`, value]))),
  );
}

function overwriting(
  shapeOf: (size: number) => readonly [count: number, bytes: number],
): Situation['prepare'] {
  return async (scene) => {
    const { name, redis } = scene;
    const [count, bytes] = shapeOf(scene.size);
    const valueAt = (index: number) => numbered('value', index).padEnd(bytes, 'y');
    await setAll(scene, count, bytes);
    return async () => {
      const sets = Array.from({ length: count }, (_, index) => ['set', `${name}:${index}`, valueAt(index)]);
      expectCount('replies', (await execute(redis.multi(sets))).length, count);
      return () =>
        inGroups(count, bytes, async (indexes) => {
          const values = await redis.mget(indexes.map((index) => `${name}:${index}`));
          expectItems(values, indexes.length, (i) => valueAt(indexes[i]!));
        });
    };
  };
}

export const BULKY_SITUATIONS = {
  purge: {
    fullSize: 10_000,
    summary: 'cached pages have 20 KB each; a script deletes them',
    async prepare(scene) {
      const { name, size, redis } = scene;
      await setAll(scene, size, PAGE_BYTES);
      return async () => {
        await redis.eval(PURGE, 0, `${name}:`, size);
        return () => expectKeys(redis, `${name}:*`, 0);
      };
    },
  },

  overwrite: {
    fullSize: 100_000,
    summary: 'keys with 64 MiB in all are overwritten in one MULTI',
    prepare: overwriting((size) => [size, 660]),
  },

  'large-values': {
    fullSize: 15_000_000,
    summary: 'bytes in each of four keys are overwritten in one MULTI',
    prepare: overwriting((size) => [LARGE_VALUES, size]),
  },
} satisfies Situations;
