/** The commands on lists. The left end is the head, at index 0. */
import { holdScratch } from '../../base/scratch-memory.ts';
import type { ListEditor } from '../../collections/editors.ts';
import {
  badArgument,
  integer,
  keyword,
  parseMultiPop,
  popCount,
  type Ranks,
  ranksAtEnd,
  ranksWithin,
  syntaxError,
  wrongArity,
} from './arguments.ts';
import { CHUNK_BYTES_MAX, growingChunks } from './chunks.ts';
import { inGroup } from './command.ts';
import { findPositions } from './list-positions.ts';
import { poppedReply, type RankedRows, rangeReply } from './long-replies.ts';
import { NIL_ARRAY, OK, type Reply } from './reply.ts';
import type { Workspace } from './workspace.ts';

export type End = 'LEFT' | 'RIGHT';

const ELEMENTS: RankedRows<'list'> = {
  type: 'list',
  shape: 'array',
  read: (list, from, to) => list.elements(from, to),
};

export const LIST_COMMANDS = inGroup('list', [
  {
    name: 'lpush',
    syntax: 'key element [element ...]',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '1.0.0',
    summary: 'Adds elements at the head of a list. Returns its length.',
    run: ([key, ...elements], keys) => push(keys, key!, 'LEFT', elements),
  },
  {
    name: 'lpushx',
    syntax: 'key element [element ...]',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '2.2.0',
    summary: 'Adds elements at the head, only if the list exists.',
    run: ([key, ...elements], keys) =>
      keys.open(key!, 'list').size === 0 ? 0 : push(keys, key!, 'LEFT', elements),
  },
  {
    name: 'lpop',
    syntax: 'key [count]',
    access: 'write',
    isFast: true,
    since: '1.0.0',
    summary: 'Removes and returns elements from the head.',
    run: (args, keys) => popFromKey('LEFT', args, keys),
  },
  {
    name: 'rpush',
    syntax: 'key element [element ...]',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '1.0.0',
    summary: 'Adds elements at the tail of a list. Returns its length.',
    run: ([key, ...elements], keys) => push(keys, key!, 'RIGHT', elements),
  },
  {
    name: 'rpushx',
    syntax: 'key element [element ...]',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '2.2.0',
    summary: 'Adds elements at the tail, only if the list exists.',
    run: ([key, ...elements], keys) =>
      keys.open(key!, 'list').size === 0 ? 0 : push(keys, key!, 'RIGHT', elements),
  },
  {
    name: 'rpop',
    syntax: 'key [count]',
    access: 'write',
    isFast: true,
    since: '1.0.0',
    summary: 'Removes and returns elements from the tail.',
    run: (args, keys) => popFromKey('RIGHT', args, keys),
  },
  {
    name: 'llen',
    syntax: 'key',
    access: 'read',
    isFast: true,
    since: '1.0.0',
    summary: 'Returns the length of a list.',
    run: ([key], keys) => keys.open(key!, 'list').size,
  },
  {
    name: 'lindex',
    syntax: 'key index',
    access: 'read',
    since: '1.0.0',
    summary: 'Returns the element at an index. A negative index counts from the tail.',
    run: ([key, index], keys) => {
      const list = keys.open(key!, 'list');
      const at = list.size === 0 ? undefined : indexIn(list, index!);
      return at === undefined ? undefined : list.elements(at, at + 1)[0];
    },
  },
  {
    name: 'lrange',
    syntax: 'key start stop',
    access: 'read',
    since: '1.0.0',
    summary: 'Returns the elements from start to stop, inclusive.',
    run: ([key, start, stop], keys) => {
      const [first, last] = [integer(start!), integer(stop!)];
      const list = keys.open(key!, 'list');
      return rangeReply(keys, key!, ELEMENTS, { ranks: ranksWithin(first, last, list.size) });
    },
  },
  {
    name: 'lpos',
    syntax: 'key element [RANK rank] [COUNT num-matches] [MAXLEN len]',
    access: 'read',
    since: '6.0.6',
    summary: 'Returns the indexes of matching elements.',
    run: findPositions,
  },
  {
    name: 'lset',
    syntax: 'key index element',
    access: 'blind',
    grows: true,
    since: '1.0.0',
    summary: 'Replaces the element at an index.',
    run: replace,
  },
  {
    name: 'linsert',
    syntax: 'key BEFORE|AFTER pivot element',
    access: 'blind',
    grows: true,
    since: '2.2.0',
    summary: 'Inserts an element next to another. Returns the length, or -1 without a pivot.',
    run: insert,
  },
  {
    name: 'lrem',
    syntax: 'key count element',
    access: 'blind',
    since: '1.0.0',
    summary: 'Removes matching elements: all for 0, and from the tail for a negative count.',
    run: remove,
  },
  {
    name: 'ltrim',
    syntax: 'key start stop',
    access: 'blind',
    since: '1.0.0',
    summary: 'Keeps only the elements from start to stop, inclusive.',
    run: trim,
  },
  {
    name: 'lmove',
    syntax: 'source destination LEFT|RIGHT LEFT|RIGHT',
    access: 'write',
    grows: true,
    keyUse: 'move',
    since: '6.2.0',
    summary: 'Atomically moves an element from one list to another, and returns it.',
    run: ([source, destination, from, to], keys) =>
      move([source!, endOf(from!)], [destination!, endOf(to!)], keys),
  },
  {
    name: 'rpoplpush',
    syntax: 'source destination',
    access: 'write',
    grows: true,
    keyUse: 'move',
    since: '1.2.0',
    summary: 'Same as LMOVE with RIGHT LEFT.',
    run: ([source, destination], keys) => move([source!, 'RIGHT'], [destination!, 'LEFT'], keys),
  },
  {
    name: 'lmpop',
    syntax: 'numkeys key [key ...] LEFT|RIGHT [COUNT count]',
    access: 'write',
    keyUse: 'pop',
    since: '7.0.0',
    summary: 'Removes and returns elements from the first list that exists.',
    run: popFromFirst,
  },
]);

export function endOf(text: string): End {
  const end = keyword(text);
  if (end === 'LEFT' || end === 'RIGHT') return end;
  throw syntaxError();
}

/** Undefined if it is out of range. */
function indexIn({ size }: ListEditor, text: string): number | undefined {
  const index = integer(text);
  return index < -size || index >= size ? undefined : (index + size) % size;
}

export function push(keys: Workspace, key: string, end: End, elements: readonly string[]): number {
  const list = keys.open(key, 'list');
  keys.notify(key, end === 'LEFT' ? 'lpush' : 'rpush');
  for (const element of elements) list.insert(end === 'LEFT' ? 0 : list.size, element);
  return list.size;
}

/** The outermost first. */
export function elementsAt(list: ListEditor, end: End, count: number): string[] {
  const elements = list.elements(...ranksAtEnd(end === 'RIGHT', count, list.size));
  return end === 'LEFT' ? elements : elements.reverse();
}

export function popElements(list: ListEditor, end: End, count: number): string[] {
  const elements = elementsAt(list, end, count);
  list.removeRange(...ranksAtEnd(end === 'RIGHT', count, list.size));
  return elements;
}

function popFromKey(end: End, [key, countText, extra]: readonly string[], keys: Workspace): Reply {
  if (extra !== undefined) throw wrongArity(end === 'LEFT' ? 'lpop' : 'rpop');
  const count = countText === undefined ? undefined : popCount(countText);
  const list = keys.open(key!, 'list');
  if (count === undefined) return popElements(list, end, 1)[0];
  return list.size === 0 ? NIL_ARRAY : popMany(keys, key!, end === 'RIGHT', count);
}

function popMany(keys: Workspace, key: string, isReversed: boolean, count: number): Reply {
  const list = keys.open(key, 'list');
  const ranks = ranksAtEnd(isReversed, count, list.size);
  const reply = poppedReply(keys, key, ELEMENTS, { ranks, isReversed });
  list.removeRange(...ranks);
  if (count > 0) keys.notify(key, isReversed ? 'rpop' : 'lpop');
  return reply;
}

function popFromFirst(args: readonly string[], keys: Workspace): Reply {
  const { names, isFromLast, count } = parseMultiPop(args, ['LEFT', 'RIGHT']);
  const name = names.find((each) => keys.open(each, 'list').size > 0);
  return name === undefined ? NIL_ARRAY : [name, popMany(keys, name, isFromLast, count)];
}

export function move(
  [source, from]: [string, End],
  [destination, to]: [string, End],
  keys: Workspace,
): Reply {
  const elements = popElements(keys.open(source, 'list'), from, 1);
  if (elements.length === 0) return undefined;
  push(keys, destination, to, elements);
  keys.notify(source, from === 'LEFT' ? 'lpop' : 'rpop');
  return elements[0];
}

function replace([key, index, element]: readonly string[], keys: Workspace): Reply {
  const list = keys.open(key!, 'list');
  if (list.size === 0) throw badArgument('no such key');
  const at = indexIn(list, index!);
  if (at === undefined) throw badArgument('index out of range');
  list.replace(at, element!);
  keys.notify(key!, 'lset');
  return OK;
}

function insert([key, where, pivot, element]: readonly string[], keys: Workspace): Reply {
  const offset = ['BEFORE', 'AFTER'].indexOf(keyword(where));
  if (offset < 0) throw syntaxError();
  const list = keys.open(key!, 'list');
  if (list.size === 0) return 0;
  const [at] = indexesOf(list, pivot!, { isFromTail: false, countMax: 1 });
  if (at === undefined) return -1;
  list.insert(at + offset, element!);
  return list.size;
}

/** With more matches, rebuilding a flat list is cheaper than finding the page of each. */
const SINGLE_REMOVALS_MAX = 256;

function remove([key, countText, element]: readonly string[], keys: Workspace): Reply {
  const count = integer(countText!);
  const list = keys.open(key!, 'list');
  const indexes = indexesOf(list, element!, {
    isFromTail: count < 0,
    countMax: Math.abs(count),
  });
  if (list.isPaged || indexes.length <= SINGLE_REMOVALS_MAX)
    removeEach(list, count < 0 ? indexes : indexes.reverse(), element!.length);
  else {
    const removed = new Uint8Array(list.size);
    for (const at of indexes) removed[at] = 1;
    const kept = list.elements().filter((_, at) => removed[at] === 0);
    list.removeRange(0, list.size);
    for (const each of kept) list.insert(list.size, each);
  }
  return indexes.length;
}

/** The removals whose pages are loaded together. */
const REMOVALS_PER_BATCH = 256;
/** A longer element has a leaf to itself, which its removal does not read. */
const BATCHED_ELEMENT_BYTES_MAX = 2048;

/** Removes adjacent elements together. @param indexes in descending order. */
function removeEach(list: ListEditor, indexes: readonly number[], elementBytes: number): void {
  // The search has read the pages, but those of a long list may have left the worker's cache since.
  const isBatched = list.bytes > CHUNK_BYTES_MAX && elementBytes <= BATCHED_ELEMENT_BYTES_MAX;
  for (let i = 0; i < indexes.length;) {
    const batch: Ranks[] = [];
    for (; i < indexes.length && batch.length < (isBatched ? REMOVALS_PER_BATCH : 1); i++) {
      const end = indexes[i]! + 1;
      while (indexes[i + 1] === indexes[i]! - 1) i++;
      batch.push([indexes[i]!, end]);
    }
    list.prefetchRanks(batch.map(([from]) => from));
    for (const ranks of batch) list.removeRange(...ranks);
    list.forgetReads();
  }
}

function trim([key, start, stop]: readonly string[], keys: Workspace): Reply {
  const [first, last] = [integer(start!), integer(stop!)];
  const list = keys.open(key!, 'list');
  const [from, to] = ranksWithin(first, last, list.size);
  list.removeRange(to, list.size);
  list.removeRange(0, from);
  keys.notify(key!, 'ltrim');
  return OK;
}

/** In an array that grows. */
const INDEX_BYTES = 16;

/** A maximum of 0 means no limit. */
interface Search {
  readonly isFromTail: boolean;
  readonly countMax: number;
}

function indexesOf(list: ListEditor, element: string, { isFromTail, countMax }: Search): number[] {
  const indexes: number[] = [];
  const { size } = list;
  const ranksOf = ([done, end]: Ranks): Ranks => (isFromTail ? [size - end, size - done] : [done, end]);
  const countOf = (chunk: Ranks) => list.countAtEnd(ranksOf(chunk), CHUNK_BYTES_MAX, isFromTail);
  for (const chunk of growingChunks(list, countOf)) {
    const found = list.indexesOf(element, ranksOf(chunk));
    holdScratch(found.length * INDEX_BYTES);
    for (const index of isFromTail ? found.reverse() : found)
      if (indexes.push(index) === countMax) return indexes;
    list.forgetReads();
  }
  return indexes;
}
