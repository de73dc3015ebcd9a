/** Parses a script's first line, such as `#!lua flags=no-writes,allow-stale`. */
import { latin1 } from '../base/bytes.js';
import { CompileError, SCRIPT_FLAGS, type ScriptFlag } from './script.js';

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
