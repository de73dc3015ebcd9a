/** Parses a script's first line, such as `#!lua flags=no-writes,allow-stale`. */

import { latin1 } from '../base/bytes.ts';
import { splitInlineArguments } from '../wire/resp/inline-arguments.ts';
import { RequestArguments } from '../wire/resp/request-arguments.ts';
import { CompileError, SCRIPT_FLAGS, type ScriptFlag } from './script.ts';

const HASH = 0x23;
const BANG = 0x21;
const LINE_FEED = 0x0a;
const LINE_BYTES_MAX = 1024;
const FLAGS_OPTION = 'flags=';

export interface Shebang {
  /** Undefined without a shebang line. */
  readonly flags: ReadonlySet<ScriptFlag> | undefined;
  /** The Lua code. It keeps the shebang's line break, so that errors have the right line numbers. */
  readonly code: Uint8Array;
}

/** @throws CompileError */
export function parseShebang(source: Uint8Array): Shebang {
  if (source[0] !== HASH || source[1] !== BANG) return { flags: undefined, code: source };
  const end = source.subarray(0, LINE_BYTES_MAX).indexOf(LINE_FEED);
  if (end < 0) throw new CompileError('ERR Invalid script shebang');
  const [engine, ...options] = latin1(source, 0, end).match(/[^ \t\r]+/g)!;
  if (engine !== '#!lua') throw new CompileError(`ERR Unexpected engine in script shebang: ${engine}`);
  return { flags: new Set(options.flatMap(flagsOf)), code: source.subarray(end) };
}

function flagsOf(option: string): ScriptFlag[] {
  if (!option.startsWith(FLAGS_OPTION)) throw new CompileError(`ERR Unknown lua shebang option: ${option}`);
  const names = option === FLAGS_OPTION ? [] : option.slice(FLAGS_OPTION.length).split(',');
  return names.map((name) => {
    const flag = SCRIPT_FLAGS.find((known) => known === name);
    if (flag === undefined) throw new CompileError(`ERR Unexpected flag in script shebang: ${name}`);
    return flag;
  });
}

export const INVALID_NAME =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one character long';

/** For a library or a function. */
export function isValidName(name: string): boolean {
  return /^\w+$/.test(name);
}

/** Parses a library's first line, such as `#!lua name=shop`. @throws CompileError */
export function parseLibraryShebang(source: Uint8Array): { name: string; code: Uint8Array } {
  if (source[0] !== HASH || source[1] !== BANG) throw new CompileError('ERR Missing library metadata');
  const end = source.subarray(0, LINE_BYTES_MAX).indexOf(LINE_FEED);
  const words = new RequestArguments();
  const line = end < 0 ? undefined : splitInlineArguments(source.subarray(0, end), words);
  if (line === undefined) throw new CompileError('ERR Invalid library metadata');
  words.setBuffer(line, 0);
  let name: string | undefined;
  for (let i = 1; i < words.count; i++) {
    const given = /^name=(.*)/is.exec(words.text(i))?.[1];
    if (given === undefined) throw new CompileError(`ERR Invalid metadata value given: ${words.text(i)}`);
    if (name !== undefined)
      throw new CompileError('ERR Invalid metadata value, name argument was given multiple times');
    name = given;
  }
  if (name === undefined) throw new CompileError('ERR Library name was not given');
  if (!isValidName(name)) throw new CompileError(`ERR ${INVALID_NAME}`);
  const engine = words.text(0).slice(2);
  if (engine.toLowerCase() !== 'lua') throw new CompileError(`ERR Engine '${engine}' not found`);
  return { name, code: source.subarray(end) };
}
