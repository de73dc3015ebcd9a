/** The `struct` table, with the formats and the messages of Redis's, and the sizes of C's types on x86-64. */
import { TYPE } from '../interpreter/c-api.ts';
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { Input } from './input.ts';
import type { HostFunction, Library } from './library.ts';
import { toUint64 } from './numbers.ts';
import { Output } from './output.ts';

const OPTION = /[iIc!]\d*|./gs;
/** The size of each option that stands for bytes, unless a number follows it. */
const SIZES: Readonly<Record<string, number>> = Object.fromEntries(
  Object.entries({ s: 0, bBxc: 1, hH: 2, iIf: 4, lLTd: 8 }).flatMap(([letters, size]) =>
    [...letters].map((letter) => [letter, size]),
  ),
);
const INTEGER_BYTES_MAX = 32;
const NATIVE_ALIGNMENT = 8;
const OPTION_STEPS = 60;

interface Field {
  readonly letter: string;
  /** Zero for a string of any length. */
  readonly size: number;
  readonly alignment: number;
  readonly isLittleEndian: boolean;
}

/** The fields of the format in the first argument. */
function* fieldsOf(lua: LuaStack): Generator<Field> {
  lua.checkText(1);
  let isLittleEndian = true;
  let alignmentMax = 1;
  for (const [option] of lua.text(1).matchAll(OPTION)) {
    lua.machine.charge(OPTION_STEPS + option.length);
    const letter = option[0]!;
    const given = option.length > 1 ? Number(option.slice(1)) : undefined;
    if (given !== undefined && given >= 2 ** 31) lua.raise('integral size overflow');
    if (letter === '<' || letter === '>') isLittleEndian = letter === '<';
    else if (letter === '!') alignmentMax = checkedAlignment(lua, given ?? NATIVE_ALIGNMENT);
    else if (letter !== ' ') {
      const size = checkedSize(lua, letter, given);
      const alignment = letter === 'c' || size === 0 ? 1 : Math.min(size, alignmentMax);
      yield { letter, size, alignment, isLittleEndian };
    }
  }
}

function checkedAlignment(lua: LuaStack, alignment: number): number {
  if (alignment === 0 || (alignment & (alignment - 1)) !== 0)
    lua.raise(`alignment ${alignment} is not a power of 2`);
  return alignment;
}

function checkedSize(lua: LuaStack, letter: string, given: number | undefined): number {
  const size = given ?? SIZES[letter] ?? lua.raiseArgumentError(1, `invalid format option '${letter}'`);
  if (letter !== 'c' && size > INTEGER_BYTES_MAX)
    lua.raise(`integral size ${size} is larger than limit of ${INTEGER_BYTES_MAX}`);
  return size;
}

function paddingAt(offset: number, { alignment }: Field): number {
  return (alignment - (offset & (alignment - 1))) & (alignment - 1);
}

const pack: HostFunction = (lua) => {
  const output = new Output(lua);
  let index = 2;
  for (const field of fieldsOf(lua)) {
    output.text('\0'.repeat(paddingAt(output.length, field)));
    if (field.letter === 'x') output.byte(0);
    else writeField(lua, output, field, index++);
  }
  output.push();
  return 1;
};

function writeField(
  lua: LuaStack,
  output: Output,
  { letter, size, isLittleEndian }: Field,
  index: number,
): void {
  if (letter === 'f' || letter === 'd')
    return output.float(lua.numberArgument(index), size as 4 | 8, isLittleEndian);
  if (letter !== 'c' && letter !== 's')
    return output.integer(toUint64(lua.numberArgument(index)), size, isLittleEndian);
  lua.checkText(index);
  const bytes = lua.view(index);
  if (bytes.length < size) lua.raiseArgumentError(index + 1, 'string too short');
  output.bytes(bytes, 0, size === 0 ? bytes.length : size);
  if (letter === 's') output.byte(0);
}

/** Returns the values, and then the position after them. */
const unpack: HostFunction = (lua) => {
  const input = new Input(lua, 2, () => lua.raiseArgumentError(2, 'data string too short'));
  input.at = lua.integerArgument(3, 1) - 1;
  if (input.at < 0) lua.raiseArgumentError(3, 'offset must be 1 or greater');
  const base = lua.top;
  for (const field of fieldsOf(lua)) {
    input.skip(paddingAt(input.at, field));
    lua.descend(0);
    if (field.letter === 'c' && field.size === 0) input.pushString(popLength(lua, base));
    else pushField(lua, input, field);
  }
  lua.pushNumber(input.at + 1);
  return lua.top - base;
};

/** `c0` takes its length from the previous value, and replaces it. */
function popLength(lua: LuaStack, base: number): number {
  if (lua.top === base || lua.type(-1) !== TYPE.number) lua.raise("format 'c0' needs a previous size");
  const length = Number(toUint64(lua.number(-1)));
  lua.pop();
  return length;
}

function pushField(lua: LuaStack, input: Input, { letter, size, isLittleEndian }: Field): void {
  if (letter === 'x') input.skip(1);
  else if (letter === 'c') input.pushString(size);
  else if (letter === 'f' || letter === 'd') lua.pushNumber(input.float(size as 4 | 8, isLittleEndian));
  else if (letter !== 's')
    lua.pushNumber(input.integer(size, letter === letter.toLowerCase(), isLittleEndian));
  else {
    input.pushString(input.lengthToZero() ?? lua.raise('unfinished string in data'));
    input.skip(1);
  }
}

const size: HostFunction = (lua) => {
  let total = 0;
  for (const field of fieldsOf(lua)) {
    if (field.letter === 's') lua.raiseArgumentError(1, "option 's' has no fixed size");
    if (field.letter === 'c' && field.size === 0) lua.raiseArgumentError(1, "option 'c0' has no fixed size");
    total += paddingAt(total, field) + field.size;
  }
  lua.pushNumber(total);
  return 1;
};

export const STRUCT: Library = { pack, unpack, size };
