/**
 * Derives a command's arity, key positions and documented arguments from its syntax, in the notation of Redis's documentation:
 *
 * - `NX` is a keyword, and `NX|XX` a choice of keywords.
 * - `start:integer` is an argument with its type. Without one, {@link TYPES} gives it, or it is a string.
 * - `[…]` is an optional group, and `<…>` a required one. A group may begin with its name, as in `[condition: NX|XX]`, and may
 *   hold alternatives, as in `[EX seconds | KEEPTTL]`.
 * - A group that ends with `...` can be repeated. `x y [x y ...]` means `<x y ...>`.
 * - `numkeys` is the number of keys that follow it.
 * - `[STORE key]`, after the other keys, is an option that names a key to write.
 */
import { assert } from '../base/errors.ts';

/** The argument indexes of the keys. The command name is argument 0. */
export interface KeyPositions {
  readonly first: number;
  /** If negative, it counts from the end: −1 is the last argument. */
  readonly last: number;
  readonly step: number;
  /** The index of an argument that gives the number of keys after it, as in EVAL. It replaces `last`. A key may precede it. */
  readonly countAt?: number;
  /** The keys are the first half of the arguments after STREAMS, and `first` is only their earliest position. */
  readonly followsStreams?: boolean;
  /** Set if an option can name one more key, which the command overwrites. */
  readonly destination?: DestinationOptions;
}

export interface DestinationOptions {
  /** The index of the first option. */
  readonly from: number;
  /** The options that name the key. The last one given counts. */
  readonly keywords: readonly string[];
  /** How many arguments each option has with its keyword, because a value may look like a keyword. */
  readonly lengths: ReadonlyMap<string | undefined, number>;
}

/** One argument, for COMMAND DOCS and for hints. */
export interface ArgumentDoc {
  readonly name: string;
  readonly type: 'key' | 'string' | 'integer' | 'unix-time' | 'pattern' | 'pure-token' | 'oneof' | 'block';
  /** The keyword that precedes the argument, such as `EX`. */
  readonly token?: string;
  /** For a key: the index of its key specification, which is 1 after a first key with its own access. */
  readonly keySpec?: number;
  readonly optional?: boolean;
  readonly multiple?: boolean;
  readonly arguments?: readonly ArgumentDoc[];
}

export interface Syntax {
  readonly arguments: readonly ArgumentDoc[];
  /** The number of arguments, including the names. If negative, at least −arity. */
  readonly arity: number;
  readonly keys: KeyPositions | undefined;
}

/** The names that imply each type. */
const TYPES: readonly (readonly [ArgumentDoc['type'], RegExp])[] = [
  ['key', /^(key|source|destination|src|dst)$/],
  ['integer', /^(count|cursor|index|len|limit|num-matches|numkeys|offset|rank|seconds|milliseconds)$/],
  ['unix-time', /^unix-time-/],
  ['pattern', /^pattern$/],
  ['string', /^[a-z][a-z\d-]*$/],
];
/** The keywords that are no words, and their names. */
const SYMBOLS: Readonly<Record<string, string>> = {
  '*': 'auto-id',
  $: 'new-id',
  '=': 'equal',
  '~': 'approximately',
};
const REPEATED = /(?<![\w:-])([a-z][a-z\d :-]*) \[\1 \.\.\.\]/g;
const SEQUENCE_ENDS = new Set([undefined, ']', '>', '|', '...']);

/** @param nameCount the names before the arguments: 2 for a subcommand. */
export function parseSyntax(syntax: string, nameCount = 1): Syntax {
  const tokens = syntax.replace(REPEATED, '<$1 ...>').match(/[[\]<>]|[^[\]<> ]+/g) ?? [];
  const docs = parseSequence(tokens);
  assert(tokens.length === 0, 'a syntax has alternatives, repetitions and closing brackets only in groups');
  const count = nameCount + countOfAll(docs);
  return { arguments: docs, arity: docs.some(isVariable) ? -count : count, keys: keysOf(docs, nameCount) };
}

function parseSequence(tokens: string[]): ArgumentDoc[] {
  const docs: ArgumentDoc[] = [];
  while (!SEQUENCE_ENDS.has(tokens[0])) {
    const token = tokens.shift()!;
    if (token === '[') docs.push({ ...parseGroup(tokens, ']'), optional: true });
    else docs.push(token === '<' ? parseGroup(tokens, '>') : docOf(token));
  }
  return docs;
}

function parseGroup(tokens: string[], end: string): ArgumentDoc {
  const take = (token: string): boolean => tokens[0] === token && tokens.shift() === token;
  const label = tokens[0]?.endsWith(':') ? tokens.shift()!.slice(0, -1) : undefined;
  const choices = [blockOf(parseSequence(tokens))];
  while (take('|')) choices.push(blockOf(parseSequence(tokens)));
  const doc = combined('oneof', choices);
  const multiple = take('...');
  assert(take(end), 'a syntax closes its groups');
  return { ...doc, name: label ?? doc.name, ...(multiple && { multiple }) };
}

/** A leading keyword becomes the token of what follows it. */
function blockOf(docs: readonly ArgumentDoc[]): ArgumentDoc {
  const [first, ...rest] = docs;
  if (first?.type !== 'pure-token' || rest.length === 0) return combined('block', docs);
  return { ...combined('block', rest), token: first.token! };
}

function combined(type: 'oneof' | 'block', docs: readonly ArgumentDoc[]): ArgumentDoc {
  return docs.length === 1
    ? docs[0]!
    : { name: docs.map(({ name }) => name).join('_'), type, arguments: docs };
}

function docOf(token: string): ArgumentDoc {
  if (token.includes('|')) return combined('oneof', token.split('|').map(docOf));
  if (Object.hasOwn(SYMBOLS, token)) return { name: SYMBOLS[token]!, type: 'pure-token', token };
  if (/^[A-Z]/.test(token)) return { name: token.toLowerCase(), type: 'pure-token', token };
  const [name = '', given] = token.split(':');
  const type = TYPES.find(([each, names]) => (given === undefined ? names.test(name) : each === given))?.[0];
  assert(type !== undefined, 'a syntax has only valid names and types');
  return { name, type };
}

function countOfAll(docs: readonly ArgumentDoc[]): number {
  return docs.reduce((sum, doc) => sum + (doc.optional ? 0 : countOf(doc)), 0);
}

/** The fewest arguments that one occurrence takes. */
function countOf({ type, token, arguments: parts }: ArgumentDoc): number {
  const keywords = token === undefined || type === 'pure-token' ? 0 : 1;
  if (parts === undefined) return keywords + 1;
  return keywords + (type === 'block' ? countOfAll(parts) : Math.min(...parts.map(countOf)));
}

function isVariable({ type, optional, multiple, arguments: parts = [] }: ArgumentDoc): boolean {
  return (
    optional ||
    multiple ||
    parts.some(isVariable) ||
    (type === 'oneof' && new Set(parts.map(countOf)).size > 1)
  );
}

function hasKey({ type, arguments: parts = [] }: ArgumentDoc): boolean {
  return type === 'key' || parts.some(hasKey);
}

function keysOf(docs: readonly ArgumentDoc[], nameCount: number): KeyPositions | undefined {
  const naming = docs.filter(
    ({ type, optional, multiple, token }) => type === 'key' && optional && !multiple && token !== undefined,
  );
  const keys = positionalKeysOf(
    docs.filter((doc) => !naming.includes(doc)),
    nameCount,
  );
  if (naming.length === 0) return keys;
  const options = docs.slice(docs.findIndex(isVariable));
  assert(
    keys !== undefined && keys.last > 0 && options.every(({ optional }) => optional),
    'an option of a syntax that names a key follows the fixed keys and arguments',
  );
  const destination = {
    from: nameCount + countOfAll(docs),
    keywords: naming.map(({ token }) => token!),
    lengths: new Map(options.map((doc) => [doc.token, countOf(doc)])),
  };
  return { ...keys, destination };
}

function positionalKeysOf(docs: readonly ArgumentDoc[], nameCount: number): KeyPositions | undefined {
  const [first, last] = [docs.findIndex(hasKey), docs.findLastIndex(hasKey)];
  if (first < 0) return undefined;
  const count = docs.findIndex(({ name }) => name === 'numkeys');
  const doc = docs[last]!;
  if (first === docs.length - 1 && doc.token === 'STREAMS')
    return {
      first: nameCount + countOfAll(docs.slice(0, first)) + 1,
      last: -1,
      step: 1,
      followsStreams: true,
    };
  // Access checks rely on the positions, so a syntax that they cannot describe must not pass.
  assert(
    docs
      .slice(0, last)
      .every(
        (each, i) => !isVariable(each) && countOf(each) === 1 && (i < first || i === count || hasKey(each)),
      ),
    'the keys of a syntax are consecutive, and follow only single arguments',
  );
  const after = docs.slice(last + 1);
  const isBounded =
    count >= 0 || (doc.multiple ? (!doc.optional || first < last) && !after.some(isVariable) : !doc.optional);
  assert(
    isBounded && doc.token === undefined && (doc.arguments?.findLastIndex(hasKey) ?? 0) === 0,
    'the last key of a syntax has a known position',
  );
  return {
    first: nameCount + first,
    last: doc.multiple ? -1 - (count < 0 ? countOfAll(after) : 0) : nameCount + last,
    step: countOf(doc),
    ...(count >= 0 && { countAt: nameCount + count }),
  };
}
