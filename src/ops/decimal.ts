/** Decimal numbers of any length, added without rounding: so that 0.1 and 0.2 are 0.3, as clients of Redis know it. */

/** `digits` / 10^`scale`. */
export interface Decimal {
  readonly digits: bigint;
  readonly scale: number;
}

const NUMBER = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;
/** Redis takes those, too. */
const HEXADECIMAL = /^([+-]?)(0x[\da-f]{1,1000})$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;
/** Larger exponents than a 80-bit floating-point number has, and far more digits than anybody means. */
const EXPONENT_MAX = 4932;
/** Digits after the point that are shown. */
const SCALE_SHOWN = 17;

/** The number that is written in the whole text; undefined when it is none, or none that a computer can count with. */
export function parseDecimal(text: string): Decimal | 'infinite' | undefined {
  if (INFINITE.test(text)) return 'infinite';
  const [, hexSign, hexDigits] = HEXADECIMAL.exec(text) ?? [];
  if (hexDigits !== undefined) return { digits: BigInt(hexDigits) * (hexSign === '-' ? -1n : 1n), scale: 0 };
  const [, sign, whole = '', part = '', exponentText = '0'] = NUMBER.exec(text) ?? [];
  if (sign === undefined || whole.length + part.length === 0) return undefined;
  const exponent = Number(exponentText);
  if (Math.abs(exponent) > EXPONENT_MAX || whole.length + part.length > EXPONENT_MAX) return undefined;
  const digits = BigInt(`${sign === '-' ? '-' : ''}${whole}${part}`);
  const scale = part.length - exponent;
  return scale >= 0 ? { digits, scale } : { digits: digits * 10n ** BigInt(-scale), scale: 0 };
}

export function addDecimals(a: Decimal, b: Decimal): Decimal {
  const scale = Math.max(a.scale, b.scale);
  return { digits: scaled(a, scale) + scaled(b, scale), scale };
}

function scaled({ digits, scale }: Decimal, to: number): bigint {
  return digits * 10n ** BigInt(to - scale);
}

/** Without an exponent and without zeros at the end, rounded to 17 digits after the point. */
export function formatDecimal(decimal: Decimal): string {
  const { digits, scale } = decimal.scale > SCALE_SHOWN ? rounded(decimal) : decimal;
  const isNegative = digits < 0n;
  const text = (isNegative ? -digits : digits).toString().padStart(scale + 1, '0');
  const whole = text.slice(0, text.length - scale);
  const part = text.slice(text.length - scale).replace(/0+$/, '');
  const shown = part === '' ? whole : `${whole}.${part}`;
  return isNegative && shown !== '0' ? `-${shown}` : shown;
}

function rounded({ digits, scale }: Decimal): Decimal {
  const unit = 10n ** BigInt(scale - SCALE_SHOWN);
  const half = digits < 0n ? -unit / 2n : unit / 2n;
  return { digits: (digits + half) / unit, scale: SCALE_SHOWN };
}
