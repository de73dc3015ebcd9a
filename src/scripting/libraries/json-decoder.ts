/** `cjson.decode`, with the messages of Lua CJSON 2.1. Like it, the decoder by default accepts hexadecimal numbers, `inf` and `nan`. */
import type { LuaStack } from '../interpreter/lua-stack.ts';
import { ARRAY_MARK, JSON_DEPTH_MAX, OFF, ON, SETTING, settingOf } from './json-settings.ts';
import type { HostFunction } from './library.ts';
import { Output } from './output.ts';

const TOKEN_STEPS = 35;
const ESCAPE_STEPS = 10;
const UNICODE_ESCAPE_STEPS = 100;

const PUNCTUATION: Readonly<Record<string, string>> = {
  '{': 'T_OBJ_BEGIN',
  '}': 'T_OBJ_END',
  '[': 'T_ARR_BEGIN',
  ']': 'T_ARR_END',
  ':': 'T_COLON',
  ',': 'T_COMMA',
  '': 'T_END',
  '\0': 'T_END',
};
const ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};
const NUMBER = /[-+]?(?:0x[\da-f]+|(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?|inf(?:inity)?|nan)/iy;
/** What CJSON calls an invalid number, apart from those that do not start like a number at all. */
const INVALID_NUMBER = /^-?(?:0[x\d]|[in])/i;
/** One code unit that is no surrogate, or a surrogate pair. */
const UNICODE_ESCAPE =
  /\\u((?![dD][89a-fA-F])[\da-fA-F]{4})|\\u([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})/y;

export const decodeJson: HostFunction = (lua) => {
  if (lua.top !== 1) lua.raiseArgumentError(1, 'expected 1 argument');
  lua.checkText(1);
  const text = lua.text(1);
  if (text.length >= 2 && text.slice(0, 2).includes('\0'))
    lua.raise('JSON parser does not support UTF-16 or UTF-32');
  lua.machine.charge(text.length);
  new JsonDecoder(lua, text).pushDocument();
  return 1;
};

class JsonDecoder {
  readonly #lua: LuaStack;
  readonly #text: string;
  readonly #depthMax: number;
  readonly #isStrict: boolean;
  readonly #marksArrays: boolean;
  #at = 0;
  /** CJSON's name for the current token, or for what is wrong with it. Reading a scalar token pushes its value. */
  #token = '';
  #tokenAt = 0;

  constructor(lua: LuaStack, text: string) {
    this.#lua = lua;
    this.#text = text;
    this.#depthMax = Math.min(JSON_DEPTH_MAX, settingOf(lua, SETTING.decodeDepth));
    this.#isStrict = settingOf(lua, SETTING.decodesInvalidNumbers) === OFF;
    this.#marksArrays = settingOf(lua, SETTING.marksArrays) === ON;
  }

  pushDocument(): void {
    this.#advance();
    this.#finishValue(0);
    if (this.#advance() !== 'T_END') this.#expected('the end');
  }

  /** Leaves the value that begins with the current token on the stack. */
  #finishValue(depth: number): void {
    const token = this.#token;
    if (token === 'T_STRING' || token === 'T_NUMBER' || token === 'T_BOOLEAN' || token === 'T_NULL') return;
    if (token !== 'T_OBJ_BEGIN' && token !== 'T_ARR_BEGIN') this.#expected('value');
    if (depth === this.#depthMax)
      this.#lua.raise(`Found too many nested data structures (${depth + 1}) at character ${this.#at}`);
    this.#lua.descend(depth);
    this.#lua.pushTable();
    if (token === 'T_OBJ_BEGIN') this.#fillObject(depth + 1);
    else this.#fillArray(depth + 1);
  }

  #fillObject(depth: number): void {
    if (this.#advance() === 'T_OBJ_END') return;
    do {
      if (this.#token !== 'T_STRING') this.#expected('object key string');
      if (this.#advance() !== 'T_COLON') this.#expected('colon');
      this.#advance();
      this.#finishValue(depth);
      this.#lua.setEntry(-3);
    } while (this.#hasMore('T_OBJ_END', 'comma or object end'));
  }

  #markAsArray(): void {
    const lua = this.#lua;
    lua.machine.charge(TOKEN_STEPS);
    lua.pushTable();
    lua.pushBoolean(true);
    lua.setField(-2, ARRAY_MARK);
    lua.api.lua_setmetatable(lua.state, -2);
  }

  #fillArray(depth: number): void {
    if (this.#marksArrays) this.#markAsArray();
    if (this.#advance() === 'T_ARR_END') return;
    let position = 1;
    do {
      this.#finishValue(depth);
      this.#lua.setItem(-2, position++);
    } while (this.#hasMore('T_ARR_END', 'comma or array end'));
  }

  /** Reads the `end` token, or a comma and the token after it. */
  #hasMore(end: string, expected: string): boolean {
    if (this.#advance() === end) return false;
    if (this.#token !== 'T_COMMA') this.#expected(expected);
    this.#advance();
    return true;
  }

  #expected(what: string): never {
    this.#lua.raise(`Expected ${what} but found ${this.#token} at character ${this.#tokenAt + 1}`);
  }

  #advance(): string {
    this.#lua.machine.charge(TOKEN_STEPS);
    while (isSpace(this.#text.charCodeAt(this.#at))) this.#at++;
    this.#tokenAt = this.#at;
    this.#token = this.#readToken();
    return this.#token;
  }

  #readToken(): string {
    const first = this.#text.charAt(this.#at);
    if (first === '"') return this.#readString();
    const punctuation = PUNCTUATION[first];
    if (punctuation !== undefined) {
      this.#at++;
      return punctuation;
    }
    if (this.#skip('true') || this.#skip('false')) {
      this.#lua.pushBoolean(first === 't');
      return 'T_BOOLEAN';
    }
    if (!this.#skip('null')) return first === '.' ? 'invalid token' : this.#readNumber(first);
    this.#lua.api.lua_pushlightuserdata(this.#lua.state, 0);
    return 'T_NULL';
  }

  #skip(word: string): boolean {
    if (!this.#text.startsWith(word, this.#at)) return false;
    this.#at += word.length;
    return true;
  }

  #readNumber(first: string): string {
    if (this.#isStrict) {
      if (!/[-\d]/.test(first)) return 'invalid token';
      if (INVALID_NUMBER.test(this.#text.slice(this.#at, this.#at + '-0x'.length))) return 'invalid number';
    }
    NUMBER.lastIndex = this.#at;
    const [text] = NUMBER.exec(this.#text) ?? [];
    const isSigned = first === '-' || first === '+';
    if (text === undefined) return isSigned ? 'invalid number' : 'invalid token';
    this.#lua.machine.charge(TOKEN_STEPS + 2 * text.length);
    this.#at += text.length;
    const digits = isSigned ? text.slice(1) : text;
    const magnitude = /^i/i.test(digits) ? Number.POSITIVE_INFINITY : Number(digits);
    this.#lua.pushNumber(first === '-' ? -magnitude : magnitude);
    return 'T_NUMBER';
  }

  #readString(): string {
    const text = this.#text;
    let start = ++this.#at;
    let output: Output | undefined;
    while (text[this.#at] !== '"') {
      if (this.#at === text.length || text[this.#at] === '\0')
        return this.#problem('unexpected end of string');
      if (text[this.#at] !== '\\') {
        this.#at++;
        continue;
      }
      output ??= new Output(this.#lua);
      output.text(text.slice(start, this.#at));
      const problem = this.#readEscape(output);
      if (problem !== undefined) return this.#problem(problem);
      start = this.#at;
    }
    const rest = text.slice(start, this.#at++);
    if (output === undefined) this.#lua.pushText(rest);
    else {
      output.text(rest);
      output.push();
    }
    return 'T_STRING';
  }

  /** @returns what is wrong with the escape sequence, if anything. */
  #readEscape(output: Output): string | undefined {
    const letter = this.#text.charAt(this.#at + 1);
    if (letter === 'u') return this.#readUnicodeEscape(output);
    this.#lua.machine.charge(ESCAPE_STEPS);
    const character = ESCAPES[letter];
    if (character === undefined) return 'invalid escape code';
    output.text(character);
    this.#at += 2;
    return undefined;
  }

  #readUnicodeEscape(output: Output): string | undefined {
    this.#lua.machine.charge(UNICODE_ESCAPE_STEPS);
    UNICODE_ESCAPE.lastIndex = this.#at;
    const match = UNICODE_ESCAPE.exec(this.#text);
    if (match === null) return 'invalid unicode escape code';
    const units = match[1] === undefined ? [match[2]!, match[3]!] : [match[1]];
    output.bytes(Buffer.from(String.fromCharCode(...units.map((hex) => Number.parseInt(hex, 16)))));
    this.#at += match[0].length;
    return undefined;
  }

  #problem(description: string): string {
    this.#tokenAt = this.#at;
    return description;
  }
}

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x09 || code === 0x0a || code === 0x0d;
}
