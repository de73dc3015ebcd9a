/** Converts numbers as C does in Redis on x86-64. The interpreter's own `long` has only 32 bits. */

const INT64_MIN = -(2n ** 63n);
/** Enough digits to tell an exact tie from a number that is only close to one. */
const EXACT_DIGITS = 100;
/** By exponent, up to the digits of a double. `**` calls into the runtime. */
const POWERS_OF_TEN = Array.from({ length: 18 }, (_, exponent) => 10 ** exponent);

/** C's cast to `long long`, which gives the smallest value for a number out of range. */
export function toInt64(x: number): bigint {
  return Math.abs(x) < 2 ** 63 ? BigInt(Math.trunc(x)) : INT64_MIN;
}

/** C's cast to `unsigned long long`. A negative number wraps around. */
export function toUint64(x: number): bigint {
  if (x >= 2 ** 63) return x < 2 ** 64 ? BigInt(x) : 0n;
  return BigInt.asUintN(64, toInt64(x));
}

/** The steps that {@link formatGeneral} costs. */
export function formattingSteps(x: number, precision = 14): number {
  return Number.isInteger(x) && Math.abs(x) < POWERS_OF_TEN[precision]! ? 20 : 600;
}

/** C's `%.{precision}g`. @param precision at most 17. */
export function formatGeneral(x: number, precision: number): string {
  if (Number.isNaN(x)) return 'nan';
  if (x < 0 || Object.is(x, -0)) return `-${formatGeneral(-x, precision)}`;
  if (x === Number.POSITIVE_INFINITY) return 'inf';
  if (Number.isSafeInteger(x) && x < POWERS_OF_TEN[precision]!) return String(x);
  const [mantissa, power] = roundHalfEven(x, precision).split('e') as [string, string];
  const digits = mantissa.replace('.', '');
  const exponent = Number(power);
  if (exponent < -4 || exponent >= precision)
    return `${withPoint(digits, 1)}e${power[0]}${power.slice(1).padStart(2, '0')}`;
  return exponent < 0 ? withPoint('0'.repeat(-exponent) + digits, 1) : withPoint(digits, exponent + 1);
}

/** `x` in exponent notation. JavaScript rounds a tie up, and C to the even digit. */
function roundHalfEven(x: number, precision: number): string {
  const longer = x.toExponential(precision);
  const isTie =
    /[02468]\.?5e/.test(longer) && /^0*e/.test(x.toExponential(EXACT_DIGITS).slice(precision + 2));
  return isTie ? longer.replace('5e', 'e') : x.toExponential(precision - 1);
}

function withPoint(digits: string, wholeDigits: number): string {
  const fraction = digits.slice(wholeDigits).replace(/0+$/, '');
  return digits.slice(0, wholeDigits) + (fraction === '' ? '' : `.${fraction}`);
}
