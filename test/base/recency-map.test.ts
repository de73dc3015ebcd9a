import assert from 'node:assert/strict';
import t from 'tap';
import { RecencyMap } from '../../src/base/recency-map.ts';
import { fc } from '../support/fast-check.ts';

const KEY_MAX = 7;
const step = fc.record({
  kind: fc.constantFrom('set', 'set', 'set', 'set', 'delete', 'delete on a walk', 'clear'),
  key: fc.nat(KEY_MAX),
});

t.test('it holds what a Map does in which each key is deleted before it is set', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: 'max' }), (steps) => {
      const [map, model] = [new RecencyMap<number, number>(), new Map<number, number>()];
      for (const [value, { kind, key }] of steps.entries()) {
        if (kind === 'set') model.delete(key);
        for (const each of [map, model]) {
          if (kind === 'set') each.set(key, value);
          else if (kind === 'delete') each.delete(key);
          else if (kind === 'clear') each.clear();
          else for (const [met] of each) if (met < key) each.delete(met);
        }
        assert.deepEqual([...map], [...model]);
        assert.deepEqual([...map.values()], [...model.values()]);
        assert.deepEqual([map.size, map.oldest?.key], [model.size, [...model.keys()][0]]);
        for (let asked = 0; asked <= KEY_MAX; asked++)
          assert.deepEqual([map.has(asked), map.get(asked)], [model.has(asked), model.get(asked)]);
      }
    }),
    { numRuns: 500 },
  );
});
