/** Arbitrary-precision decimal addition, so that 0.1 + 0.2 is 0.3, as Redis clients expect. */
import { spend } from '../base/work-meter.ts';

/** `digits` / 10^`scale`. */
export interface Decimal {
  readonly digits: bigint;
  readonly scale: number;
}

const NUMBER = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;
/** Redis also accepts hexadecimal numbers. */
const HEXADECIMAL = /^([+-]?)(0x[\da-f]{1,1000})$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;
/** The largest exponent of an 80-bit float, which Redis uses. It also bounds the number of digits. */
const EXPONENT_MAX = 4932;
/** Decimal places in the formatted result. */
const SCALE_SHOWN = 17;
const PARSE_STEPS = 100;
/** Covers the addition and the formatting too. */
const STEPS_PER_DIGIT = 3;

/** Parses the whole text. Returns undefined if it is not a number or is out of range. */
export function parseDecimal(text: string): Decimal | 'infinite' | undefined {
  spend(PARSE_STEPS + text.length);
  if (INFINITE.test(text)) return 'infinite';
  const [, hexSign, hexDigits] = HEXADECIMAL.exec(text) ?? [];
  if (hexDigits !== undefined) return { digits: BigInt(hexDigits) * (hexSign === '-' ? -1n : 1n), scale: 0 };
  const [, sign, whole = '', part = '', exponentText = '0'] = NUMBER.exec(text) ?? [];
  if (sign === undefined || whole.length + part.length === 0) return undefined;
  const exponent = Number(exponentText);
  if (Math.abs(exponent) > EXPONENT_MAX || whole.length + part.length > EXPONENT_MAX) return undefined;
  spend((Math.abs(exponent) + whole.length + part.length) * STEPS_PER_DIGIT);
  const digits = BigInt(`${sign === '-' ? '-' : ''}${whole}${part}`);
  const scale = part.length - exponent;
  return scale >= 0 ? { digits, scale } : { digits: digits * 10n ** BigInt(-scale), scale: 0 };
}

/** Rounds the operands to 17 decimal places, and not the sum, so that subtracting a number always undoes adding it. */
export function addDecimals(first: Decimal, second: Decimal): Decimal {
  const [a, b] = [rounded(first), rounded(second)];
  const scale = Math.max(a.scale, b.scale);
  return { digits: scaled(a, scale) + scaled(b, scale), scale };
}

function scaled({ digits, scale }: Decimal, to: number): bigint {
  return digits * 10n ** BigInt(to - scale);
}

/** Formats without an exponent or trailing zeros. */
export function formatDecimal({ digits, scale }: Decimal): string {
  const isNegative = digits < 0n;
  const text = (isNegative ? -digits : digits).toString().padStart(scale + 1, '0');
  const whole = text.slice(0, text.length - scale);
  const part = text.slice(text.length - scale).replace(/0+$/, '');
  const shown = part === '' ? whole : `${whole}.${part}`;
  return isNegative && shown !== '0' ? `-${shown}` : shown;
}

function rounded({ digits, scale }: Decimal): Decimal {
  if (scale <= SCALE_SHOWN) return { digits, scale };
  const unit = 10n ** BigInt(scale - SCALE_SHOWN);
  const half = digits < 0n ? -unit / 2n : unit / 2n;
  return { digits: (digits + half) / unit, scale: SCALE_SHOWN };
}
