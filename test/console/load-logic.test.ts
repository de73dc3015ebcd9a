/** The logic of the Load view: which hot keys share a row. */
import t from 'tap';
import { groupKeys } from '../../cli/console/views/load/key-groups.ts';
import type { Attribution, LoadRow } from '../../src/base/load-report.ts';

/** The keys are `k0`, `k1` and so on, at falling rates. */
function rowsOf(...examples: (Attribution | undefined)[]): LoadRow[] {
  const figures = { share: 0.5, timeShare: 0.5, meanMs: 1, maxMs: 2 };
  return examples.map((example, i) => ({
    key: `k${i}`,
    requestsPerSecond: 100 - i,
    ...figures,
    ...(example && { example }),
  }));
}

const ADD = { script: 'add', key: 'mail:wait' };

t.test('the keys of one queue share the row and the figures of the busiest', async (t) => {
  const rows = rowsOf(ADD, { command: 'get' }, { ...ADD, script: 'finish' }, ADD);
  const [group, ...rest] = groupKeys(rows);
  t.hasStrict(group, rows[0]!);
  t.strictSame(group!.others, rows.slice(2));
  t.strictSame(rest, [rows[1]]);
  t.equal(groupKeys(rows.slice(2))[0]!.groupId, group!.groupId);
});

t.test('keys stay apart unless script calls with one first key connect them', async (t) => {
  const mget = { command: 'mget', key: 'a' };
  for (const [name, rows] of Object.entries({
    'another queue': rowsOf(ADD, { ...ADD, key: 'sms:wait' }),
    'another database': rowsOf(ADD, { ...ADD, db: 1 }),
    'binary keys': rowsOf({ script: 'add', keyBase64: '/w==' }, { script: 'add', keyBase64: '/g==' }),
    'a hidden first key': rowsOf({ script: 'add' }, { script: 'add' }),
    'no script': rowsOf(mget, mget),
    'no examples': rowsOf(undefined, undefined),
  }))
    t.equal(groupKeys(rows).length, 2, name);
});
