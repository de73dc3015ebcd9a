/** The arithmetic of INCRBYFLOAT and HINCRBYFLOAT. */
import t from 'tap';
import { addDecimals, type Decimal, formatDecimal, parseDecimal } from '../../src/ops/decimal.ts';
import { parseInt64 } from '../../src/ops/fields.ts';

const add = (a: string, b: string) =>
  formatDecimal(addDecimals(parseDecimal(a) as Decimal, parseDecimal(b) as Decimal));

t.test('subtracting a number undoes adding it, in either order', async (t) => {
  const addends = Array.from({ length: 200 }, (_, i) => 1 / (i + 1)).flatMap((n) => [n, -n]);
  for (const start of ['0', '1', '-0.00000000000000001', '1000.1'])
    t.strictSame(
      addends.filter((n) => add(add(start, `${n}`), `${-n}`) !== start),
      [],
      start,
    );
});

t.test('an integer is exact on both sides of the largest safe one', async (t) => {
  for (const value of [0n, -1n, 10n ** 15n - 1n, 2n ** 53n + 1n, -(2n ** 63n)])
    t.equal(parseInt64(`${value}`), value);
  for (const text of ['', '-0', '01', '1e3', `${2n ** 63n}`]) t.equal(parseInt64(text), undefined, text);
});
