/** Other programs must be able to read what kvcli writes, so an independent parser checks the rows. */
import { deepStrictEqual } from 'node:assert';
import { parse } from 'csv-parse/sync';
import t from 'tap';
import { formatRow } from '../../cli/transfer/csv-row.ts';
import { fc } from '../support/fast-check.ts';

t.test('csv-parse reads back any cells', async (t) => {
  const cell = fc.string({ unit: fc.constantFrom(...'aé ",;\t\r\n\\\'') });
  const rows = fc.array(fc.tuple(cell, cell, cell), { minLength: 1 });
  const readsBack = fc.property(rows, fc.constantFrom(',', '\t'), (written, delimiter) => {
    const text = written.map((row) => `${formatRow(row, delimiter)}\n`).join('');
    deepStrictEqual(parse(text, { delimiter }), written);
  });
  await t.resolves(fc.assert(readsBack, { numRuns: 500 }));
});
