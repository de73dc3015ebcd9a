/** What differs between the types of collection: their terms, lookups and changes. */
import type { CollectionType } from '../../../../../src/collections/collection.ts';
import { type Parsed, parseEscaped } from '../escapes.ts';
import * as additions from './additions.ts';
import * as changes from './changes.ts';
import { parseRank, parseScore, parseStreamBound } from './inputs.ts';
import { containing, fromId, fromRank, fromScore, fromValue, type PageReader, withPrefix } from './pages.ts';

export interface Lookup {
  readonly label: string;
  /** Its results are sorted by name, whichever order was chosen. */
  readonly isByName?: boolean;
  readonly parse: (text: string, isReverse: boolean) => Parsed<PageReader>;
}

export interface Kind {
  readonly noun: string;
  readonly nouns: string;
  /** The headers for the parts that an element has. */
  readonly labels: {
    readonly rank?: string;
    readonly name?: string;
    readonly value?: string;
    readonly fields?: string;
  };
  readonly start: PageReader;
  /** What `start` needs. */
  readonly permissions: readonly string[];
  readonly orders?: readonly [forward: string, reverse: string];
  readonly startsReversed?: boolean;
  readonly hasScores?: boolean;
  readonly lookups: readonly Lookup[];
  readonly add: additions.Addition;
  /** Replaces the value, or the name of an element without one. */
  readonly edit?: changes.Change;
  /** Sets or removes the element's own TTL. */
  readonly expire?: changes.Change;
  readonly delete: changes.Change;
}

const BY_NAME = [
  lookup('Starts with', parseEscaped, withPrefix),
  lookup('Contains', parseEscaped, containing),
].map((each) => ({ ...each, isByName: true }));
const ALL_NAMES = withPrefix(new Uint8Array());

export const KINDS: Readonly<Record<CollectionType, Kind>> = {
  hash: {
    noun: 'field',
    nouns: 'fields',
    labels: { name: 'Field', value: 'Value' },
    start: ALL_NAMES,
    permissions: ['hscan'],
    lookups: BY_NAME,
    add: additions.ADD_FIELD,
    edit: changes.SET_FIELD,
    expire: changes.SET_FIELD_TTL,
    delete: changes.DELETE_FIELD,
  },
  set: {
    noun: 'member',
    nouns: 'members',
    labels: { name: 'Member' },
    start: ALL_NAMES,
    permissions: ['sscan'],
    lookups: BY_NAME,
    add: additions.ADD_MEMBER,
    edit: changes.RENAME_MEMBER,
    delete: changes.DELETE_MEMBER,
  },
  zset: {
    noun: 'member',
    nouns: 'members',
    labels: { rank: 'Rank', name: 'Member', value: 'Score' },
    start: fromRank(),
    permissions: ['zrange', 'zcard'],
    orders: ['Lowest first', 'Highest first'],
    hasScores: true,
    lookups: [
      ...BY_NAME,
      lookup('From score', parseScore, fromScore),
      lookup('From rank', parseRank, fromRank),
    ],
    add: additions.ADD_SCORED,
    edit: changes.SET_SCORE,
    delete: changes.DELETE_SCORED,
  },
  list: {
    noun: 'element',
    nouns: 'elements',
    labels: { rank: 'Index', value: 'Value' },
    start: fromRank(),
    permissions: ['lrange', 'llen'],
    orders: ['Head first', 'Tail first'],
    lookups: [lookup('From index', parseRank, fromRank), lookup('From value', parseEscaped, fromValue)],
    add: additions.ADD_ITEM,
    edit: changes.SET_ITEM,
    delete: changes.DELETE_ITEM,
  },
  stream: {
    noun: 'entry',
    nouns: 'entries',
    labels: { name: 'Id', fields: 'Fields' },
    start: fromId(),
    permissions: ['xrevrange'],
    orders: ['Oldest first', 'Newest first'],
    startsReversed: true,
    lookups: [lookup('From id or time', parseStreamBound, fromId)],
    add: additions.ADD_ENTRY,
    delete: changes.DELETE_ENTRY,
  },
};

function lookup<T>(
  label: string,
  parseInput: (text: string, isReverse: boolean) => Parsed<T>,
  readerOf: (input: T) => PageReader,
): Lookup {
  return {
    label,
    parse: (text, isReverse) => {
      const { value, problem } = parseInput(text, isReverse);
      return problem === undefined ? { value: readerOf(value as T) } : { problem };
    },
  };
}
