/** Formats doubles as Redis 7.4 does: an integer of up to 2^62 with all its digits, and any other number with the fewest that round-trip. */

const EXACT_MAX = 2 ** 62;
/** Beyond this many trailing zeros, Redis writes an exponent. */
const ZEROS_MAX = 7;
/** Beyond this many decimal places it does so too, unless the exponent is small. */
const PLACES_MAX = 6;
const SMALL_EXPONENT_MAX = 3;

export function doubleText(x: number): string {
  if (Number.isNaN(x)) return 'nan';
  if (x < 0 || Object.is(x, -0)) return `-${doubleText(-x)}`;
  if (x === Number.POSITIVE_INFINITY) return 'inf';
  if (Number.isSafeInteger(x)) return String(x);
  if (Number.isInteger(x) && x <= EXACT_MAX) return BigInt(x).toString();
  // Without an argument, toExponential returns the fewest digits that round-trip.
  const scientific = x.toExponential();
  const [mantissa, power] = scientific.split('e') as [string, string];
  const digits = mantissa.replace('.', '');
  const exponent = Number(power);
  const places = digits.length - 1 - exponent;
  if (places <= 0) return -places <= ZEROS_MAX ? digits + '0'.repeat(-places) : scientific;
  if (places > PLACES_MAX && Math.abs(exponent) > SMALL_EXPONENT_MAX) return scientific;
  const padded = digits.padStart(places + 1, '0');
  return `${padded.slice(0, -places)}.${padded.slice(-places)}`;
}
