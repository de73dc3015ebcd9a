/** SORT's options, order and result. The caller reads the keys that its patterns name. */

import { wrongType } from '../../base/errors.ts';
import { holdScratch, STRING_BYTES } from '../../base/scratch-memory.ts';
import { COPIED_BYTES_PER_STEP, spend, spendOnScan } from '../../base/work-meter.ts';
import { EntryRun } from '../../collections/bulk.ts';
import { Collection } from '../../collections/collection.ts';
import { integer, keyword, syntaxError } from './arguments.ts';
import { membersOfSmallSet } from './integer-sets.ts';
import type { Reply } from './reply.ts';
import { score } from './scores.ts';
import type { Workspace } from './workspace.ts';

export interface SortOptions {
  /** A BY pattern without `*` keeps the collection's own order. */
  keepsOrder: boolean;
  by: string | undefined;
  readonly gets: string[];
  isDescending: boolean;
  isAlphabetic: boolean;
  offset: number;
  /** Negative for all. */
  count: number;
  destination: string | undefined;
  readonly isInScript: boolean;
}

export type Values = readonly (string | undefined)[];

/** For each element in turn, the value of each pattern. Undefined if some are not loaded yet, so that the run is void. */
export type LookUp = (elements: readonly string[], patterns: readonly string[]) => Values | undefined;

const NOT_A_NUMBER = "One or more scores can't be converted into double";
const COMPARISON_STEPS = 5;
const PARSE_STEPS = 20;

/** @param args those after the key. @throws KvError */
export function parseSort(args: readonly string[], mayStore: boolean, isInScript: boolean): SortOptions {
  const options: SortOptions = {
    keepsOrder: false,
    by: undefined,
    gets: [],
    isDescending: false,
    isAlphabetic: false,
    offset: 0,
    count: -1,
    destination: undefined,
    isInScript,
  };
  for (let i = 0; i < args.length; i++) {
    const [option, left] = [keyword(args[i]), args.length - i - 1];
    if (option === 'ASC' || option === 'DESC') options.isDescending = option === 'DESC';
    else if (option === 'ALPHA') options.isAlphabetic = true;
    else if (left === 0) throw syntaxError();
    else if (option === 'LIMIT' && left > 1)
      [options.offset, options.count] = [integer(args[++i]!), integer(args[++i]!)];
    else if (option === 'STORE' && mayStore) options.destination = args[++i];
    else if (option === 'GET') options.gets.push(args[++i]!);
    else if (option === 'BY') {
      options.by = args[++i]!;
      options.keepsOrder ||= !options.by.includes('*');
    } else throw syntaxError();
  }
  return options;
}

export function sort(key: string, options: SortOptions, keys: Workspace, lookUp: LookUp): Reply {
  const { gets, destination, keepsOrder } = options;
  // Redis sorts a set alphabetically after all if the result may be stored. Otherwise it ignores DESC for a set that it does not sort.
  const byBytes = keepsOrder && (destination !== undefined || options.isInScript);
  const isDescending = options.isDescending && (!keepsOrder || byBytes || keys.typeOf(key) !== 'set');
  const elements = select(sourceOf(key, keys, byBytes), { ...options, isDescending }, lookUp);
  const values = gets.length === 0 ? elements : (lookUp(elements, gets) ?? []);
  if (destination === undefined) return values;
  const list = new EntryRun(1);
  for (const value of values) list.add([value ?? '']);
  keys.notify(destination, 'sortstore');
  return keys.replace(destination, Collection.of('list', [list.toSection()]));
}

interface Source {
  readonly size: number;
  read(from: number, to: number): string[];
}

/** @param byBytes a set of integers is not in numeric order. */
function sourceOf(key: string, keys: Workspace, byBytes: boolean): Source {
  const type = keys.typeOf(key);
  switch (type) {
    case 'zset': {
      const set = keys.open(key, type);
      return { size: set.size, read: (from, to) => set.range(from, to).map(([member]) => member) };
    }
    case 'set': {
      const set = keys.open(key, type);
      const small = byBytes ? undefined : membersOfSmallSet(set);
      return { size: set.size, read: (from, to) => small?.slice(from, to) ?? set.members(from, to) };
    }
    case 'list':
    case undefined: {
      const list = keys.open(key, 'list');
      return { size: list.size, read: (from, to) => list.elements(from, to) };
    }
    case 'string':
    case 'hash':
    case 'stream':
      throw wrongType();
  }
}

/** The elements within LIMIT, in order. */
function select({ size, read }: Source, options: SortOptions, lookUp: LookUp): string[] {
  const { by, offset, count, isDescending } = options;
  const from = Math.min(size, Math.max(0, offset));
  const to = count < 0 ? size : Math.min(size, from + count);
  if (options.keepsOrder) return isDescending ? read(size - to, size - from).reverse() : read(from, to);
  holdScratch(size * STRING_BYTES);
  const elements = read(0, size);
  const weights = by === undefined ? elements : lookUp(elements, [by]);
  // A made-up order would make GET load the wrong keys.
  if (weights === undefined) return [];
  const numbers = options.isAlphabetic ? undefined : weights.map(numberIn);
  const compare = (a: number, b: number): number => {
    spend(COMPARISON_STEPS);
    if (numbers === undefined) return compareTexts(weights[a], weights[b]);
    return numbers[a] === numbers[b] ? compareTexts(elements[a], elements[b]) : numbers[a]! - numbers[b]!;
  };
  const order = [...elements.keys()].sort(isDescending ? (a, b) => compare(b, a) : compare);
  return order.slice(from, to).map((index) => elements[index]!);
}

/** A missing value comes first. */
function compareTexts(a: string | undefined, b: string | undefined): number {
  if (a === undefined || b === undefined) return Number(b === undefined) - Number(a === undefined);
  spend(Math.min(a.length, b.length) / COPIED_BYTES_PER_STEP);
  return a < b ? -1 : Number(a !== b);
}

/** As C reads a string: up to a zero byte, and after any spaces. A missing or empty value is 0. */
function numberIn(weight: string | undefined = ''): number {
  spend(PARSE_STEPS);
  spendOnScan(weight.length);
  const end = weight.indexOf('\0');
  const text = end < 0 ? weight : weight.slice(0, end);
  return text === '' ? 0 : score(text.replace(/^[ \t-\r]+/, ''), NOT_A_NUMBER);
}
