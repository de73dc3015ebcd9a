/** `string.format` and `tonumber` with 64-bit integers. Lua's own use C's `long`, which has 32 bits in WebAssembly. */
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import type { Wrapper } from './library.ts';
import { toInt64, toUint64 } from './numbers.ts';

const DIRECTIVE = /%(?:%|([-+ #0]{0,5})(\d{0,2})(?:\.(\d{0,2}))?(.?))/gs;
const RADIXES: Readonly<Record<string, number>> = { d: 10, i: 10, u: 10, o: 8, x: 16, X: 16 };
const DIRECTIVE_STEPS = 60;
const BIGINT_STEPS = 150;
const DIGIT_STEPS = 30;
const PLAIN_DECIMAL = /^-?\d{1,20}(?:\.\d{1,20})?$/;
const UINT64_MAX = 2n ** 64n - 1n;

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly conversion: string;
}

/** Formats the integers itself, and passes them to Lua's `format` as strings. */
export const format: Wrapper = (lua, original) => {
  if (lua.type(1) !== TYPE.string) return original(lua);
  const template = lua.text(1);
  let rewritten = '';
  let copied = 0;
  let index = 1;
  for (const match of template.matchAll(DIRECTIVE)) {
    lua.machine.charge(DIRECTIVE_STEPS);
    if (match[0] === '%%' || !replaceInteger(lua, ++index, match)) continue;
    rewritten += `${template.slice(copied, match.index)}%s`;
    copied = match.index + match[0].length;
  }
  lua.pushText(rewritten + template.slice(copied));
  lua.replace(1);
  return original(lua);
};

/** Replaces an argument with its text, if it is a number and its directive is for an integer. */
function replaceInteger(lua: LuaStack, index: number, match: RegExpExecArray): boolean {
  const [, flags = '', width, digits, conversion = ''] = match;
  if (RADIXES[conversion] === undefined || index > lua.top || !lua.isNumeric(index)) return false;
  lua.machine.charge(BIGINT_STEPS);
  const precision = digits === undefined ? undefined : Number(digits);
  lua.pushText(formatInteger(lua.number(index), { flags, width: Number(width), precision, conversion }));
  lua.replace(index);
  return true;
}

function formatInteger(x: number, directive: Directive): string {
  const { flags, width, precision, conversion } = directive;
  const value = isSigned(conversion) ? toInt64(x) : toUint64(x);
  const magnitude = (value < 0n ? -value : value).toString(RADIXES[conversion]);
  let digits = (value === 0n && precision === 0 ? '' : magnitude).padStart(precision ?? 0, '0');
  if (conversion === 'X') digits = digits.toUpperCase();
  if (conversion === 'o' && flags.includes('#') && !digits.startsWith('0')) digits = `0${digits}`;
  const prefix = prefixOf(value, directive);
  if (flags.includes('-')) return (prefix + digits).padEnd(width);
  if (flags.includes('0') && precision === undefined)
    return prefix + digits.padStart(width - prefix.length, '0');
  return (prefix + digits).padStart(width);
}

function isSigned(conversion: string): boolean {
  return conversion === 'd' || conversion === 'i';
}

function prefixOf(value: bigint, { flags, conversion }: Directive): string {
  if (value < 0n) return '-';
  if (isSigned(conversion)) return ['+', ' '].find((sign) => flags.includes(sign)) ?? '';
  return RADIXES[conversion] === 16 && flags.includes('#') && value !== 0n ? `0${conversion}` : '';
}

export const tonumber: Wrapper = (lua, original) => {
  // The C library parses with emulated 128-bit floats, which takes microseconds for a timestamp.
  const decimal = lua.top === 1 && lua.type(1) === TYPE.string ? lua.text(1) : '';
  if (PLAIN_DECIMAL.test(decimal)) {
    lua.pushNumber(Number(decimal));
    return 1;
  }
  const base = lua.top < 2 || lua.type(2) === TYPE.nil ? 10 : Math.trunc(lua.number(2));
  // Lua's own checks the arguments and the syntax.
  const count = original(lua);
  if (base === 10 || lua.type(-1) !== TYPE.number) return count;
  const text = lua.text(1);
  lua.machine.charge(BIGINT_STEPS + DIGIT_STEPS * text.length);
  lua.pushNumber(Number(parseUnsigned(text, base)));
  return 1;
};

/** C's `strtoul` for a text that it accepts. */
function parseUnsigned(text: string, base: number): bigint {
  const [, sign, digits] = (base === 16 ? /([-+]?)(?:0x)?0*(\w*)/i : /([-+]?)0*(\w*)/).exec(
    text.trimStart(),
  )!;
  let value = 0n;
  for (const digit of digits!) {
    value = value * BigInt(base) + BigInt(Number.parseInt(digit, base) || 0);
    if (value > UINT64_MAX) return UINT64_MAX;
  }
  return sign === '-' ? BigInt.asUintN(64, -value) : value;
}
