/**
 * Draws Redis pipelines on the few keys of one round, and says what each command and its reply mean to the serializability check.
 * That check knows only strings. So a list is the string of its elements, and each field of a hash, and the TTL of a key, is a
 * key of its own, named `key.part`.
 */
import type { Random } from '../../../src/ports/random.ts';
import { type Reply, show } from '../../clients/resp-reply.ts';
import { type Access, isWriting } from '../transaction-history.ts';
import type { Instruction } from '../transaction-program.ts';

export interface Command {
  /** One request, or those from MULTI to EXEC. */
  readonly requests: readonly (readonly string[])[];
  /** What it does if its reply is lost. A read among these accesses is the condition of the writes. */
  readonly attempted: readonly Access[];
  /** @param reply the last request's, and no error. */
  accesses(reply: Reply): Access[];
}

/** Longer than any clock is wrong, so that no key expires. */
const TTL_SECONDS = '100000000';
const FIELDS = ['f', 'g'];
/** Every value has this length, so the length of a list gives that of its string. */
const VALUE_CHARS = 5;
const SHARED_STRINGS = 3;
const OWN_STRINGS = 4;
const LENGTH_MAX = 10;

export class RoundKeys {
  /** The keys that all clients write, and then those of each connection. */
  readonly strings: readonly string[];
  readonly counter: string;
  /** The only key with a TTL. */
  readonly lease: string;
  readonly list: string;
  readonly hash: string;
  /** All clients use mainly the counter, so that a group has several commands on a key that others overwrite. */
  readonly isOneKey: boolean;
  /** Otherwise the writers keep to their own strings, so that conflicts do not cut their groups short. */
  readonly #isShared: boolean;
  #values = 0;

  constructor(prefix: string, connections: number, random: Random) {
    this.isOneKey = random.below(4) === 0;
    this.#isShared = random.below(2) === 0;
    this.strings = Array.from(
      { length: SHARED_STRINGS + connections * OWN_STRINGS },
      (_, i) => `${prefix}:s${i}`,
    );
    this.counter = `${prefix}:counter`;
    this.lease = `${prefix}:lease`;
    this.list = `${prefix}:list`;
    this.hash = `${prefix}:hash`;
  }

  writableBy(connection: number): string[] {
    const own = this.strings.slice(SHARED_STRINGS + connection * OWN_STRINGS).slice(0, OWN_STRINGS);
    return this.#isShared ? [...this.strings.slice(0, SHARED_STRINGS), own[0]!] : own;
  }

  uniqueValue(): string {
    return `v${(this.#values++).toString(36).padStart(VALUE_CHARS - 2, '0')};`;
  }

  /** The reads that show what these accesses have written, each once, and those of the last write first. */
  readsOf(accesses: readonly Access[]): Command[] {
    const cells = accesses.filter(isWriting).map(({ key }) => (key.startsWith(this.hash) ? this.hash : key));
    return [...new Set(cells.reverse())].map((key) => {
      if (key === this.hash) return getAll(key);
      if (key === this.list) return range(key);
      return key === `${this.lease}.ttl` ? ttl(this.lease) : get(key);
    });
  }
}

/** Draws the commands of one connection. */
export class CommandSource {
  readonly #keys: RoundKeys;
  readonly #writable: readonly string[];
  /** Those and one of another connection. */
  readonly #readable: readonly string[];
  readonly #random: Random;

  constructor(keys: RoundKeys, connection: number, random: Random) {
    this.#keys = keys;
    this.#writable = keys.writableBy(connection);
    this.#random = random;
    this.#readable = [...new Set([...this.#writable, this.#pick(keys.strings)])];
  }

  /** A pipeline keeps to some kinds of command, because a node combines only similar ones. */
  pipeline(): Command[] {
    if (this.#keys.isOneKey) return this.#onCounter();
    const plain = [this.#set, this.#set, this.#delete, this.#get];
    const oneKey = [...plain, this.#count, this.#lock, this.#hash, this.#list];
    const kinds = this.#pick([
      [this.#set],
      [this.#set, this.#set, this.#delete],
      plain,
      plain,
      [this.#set, this.#count],
      [this.#hash, this.#list],
      oneKey,
      oneKey,
      [...oneKey, this.#setMany, this.#readMany, this.#multi],
      [this.#setMany, this.#readMany, this.#multi],
    ]);
    return this.#some(2, LENGTH_MAX, () => this.#pick(kinds).call(this));
  }

  /** What an observer of a pipeline sends at once. Reads against the pipeline's order are the ones that can find it broken. */
  observation(pipeline: readonly Command[]): Command[] {
    const reads = this.#keys.readsOf(pipeline.flatMap(({ attempted }) => attempted));
    const form = this.#random.below(6);
    if (form === 0 || reads.length === 0) return [this.#readMany()];
    return form === 1 ? [this.#pick(reads)] : reads;
  }

  /**
   * What a client without pipelines does, one step after the other. Its write may hide a pipeline's later command, and its read must
   * then not miss an earlier one.
   */
  blindSteps(writeShare: number): Instruction[] {
    const { counter: key, isOneKey } = this.#keys;
    if (isOneKey)
      return [
        this.#random.below(4) === 0
          ? { kind: 'delete', key }
          : { kind: 'set', key, value: `${this.#amount()}` },
        { kind: 'get', key },
      ];
    const read = { kind: 'get', key: this.#pick([...this.#writable, key]) } as const;
    return this.#random.next() < writeShare ? [this.#blindWrite(), read] : [read];
  }

  #blindWrite(): Instruction {
    const choice = this.#random.below(6);
    if (choice === 0) return { kind: 'increment', key: this.#keys.counter, by: this.#amount() };
    const key = this.#pick(this.#writable);
    return choice === 1 ? { kind: 'delete', key } : { kind: 'set', key, value: this.#keys.uniqueValue() };
  }

  /** Most begin with a write that makes the later commands independent of what is stored. Without a second key, they would form no group. */
  #onCounter(): Command[] {
    const key = this.#keys.counter;
    const reset = this.#pick([
      this.#deleteOf(key),
      this.#deleteOf(key),
      set(key, `${this.#amount()}`),
      get(key),
    ]);
    return [reset, ...this.#some(1, 2, () => this.#count()), this.#set()];
  }

  #amount(): number {
    return 2 + this.#random.below(1_000_000);
  }

  #get(): Command {
    return get(this.#pick(this.#readable));
  }

  #set(): Command {
    return this.#setOf(this.#pick(this.#writable));
  }

  #setOf(key: string): Command {
    const value = this.#keys.uniqueValue();
    return blind(['SET', key, value], this.#overwrite(key, value));
  }

  #delete(): Command {
    return this.#deleteOf(this.#pick(this.#writable));
  }

  #deleteOf(key: string): Command {
    const writes = this.#overwrite(key, '');
    return single(['DEL', key], writes, (reply) => [exists(key, numberOf(reply) === 1), ...writes]);
  }

  #overwrite(key: string, value: string): Access[] {
    return [write(key, value), ...(key === this.#keys.lease ? [write(`${key}.ttl`, '')] : [])];
  }

  /** Most amounts differ, so that the sum shows which increments of unknown outcome took effect. */
  #count(): Command {
    const key = this.#keys.counter;
    const choice = this.#random.below(8);
    if (choice === 0) return get(key);
    if (choice === 1) return this.#deleteOf(key);
    return increment(key, choice === 2 ? 1 : this.#amount());
  }

  #lock(): Command {
    const key = this.#keys.lease;
    const choice = this.#random.below(8);
    if (choice === 0) return this.#deleteOf(key);
    if (choice === 1) return this.#pick([get, ttl])(key);
    if (choice === 2) return this.#setOf(key);
    if (choice < 5) return conditional(['EXPIRE', key, TTL_SECONDS], true, [write(`${key}.ttl`, 'set')]);
    const target = this.#pick([key, ...this.#writable]);
    const value = this.#keys.uniqueValue();
    return conditional(['SET', target, value, 'NX'], false, this.#overwrite(target, value));
  }

  #hash(): Command {
    const key = this.#keys.hash;
    const field = this.#pick(FIELDS);
    const cell = `${key}.${field}`;
    const choice = this.#random.below(8);
    if (choice === 0) return getAll(key);
    if (choice === 1) return single(['HGET', key, field], [], (reply) => [read(cell, textOf(reply))]);
    const value = choice === 2 ? '' : this.#keys.uniqueValue();
    const words = value === '' ? ['HDEL', key, field] : ['HSET', key, field, value];
    const countIfPresent = value === '' ? 1 : 0;
    return single(words, [write(cell, value)], (reply) => [
      exists(cell, numberOf(reply) === countIfPresent),
      write(cell, value),
    ]);
  }

  #list(): Command {
    const key = this.#keys.list;
    const choice = this.#random.below(6);
    if (choice === 0) return range(key);
    if (choice === 1) return this.#deleteOf(key);
    const access = { kind: 'append', key, value: this.#keys.uniqueValue() } as const;
    return single(['RPUSH', key, access.value], [access], (reply) => [
      { ...access, length: numberOf(reply) * VALUE_CHARS },
    ]);
  }

  #setMany(): Command {
    return setMany(this.#distinct(this.#writable).map((key) => [key, this.#keys.uniqueValue()]));
  }

  #readMany(): Command {
    const keys = this.#distinct(this.#readable);
    if (this.#random.below(3) > 0) return getMany(keys);
    // Redis counts a key each time that it is named, so each key has one bit of the count.
    const counted = keys.slice(0, 3);
    const words = [this.#pick(['EXISTS', 'TOUCH']), ...counted.flatMap((key, i) => Array(2 ** i).fill(key))];
    return single(words, [], (reply) =>
      counted.map((key, i) => exists(key, (numberOf(reply) >> i) % 2 === 1)),
    );
  }

  /** It has no conditional command, because a condition in `attempted` would apply to all its writes. */
  #multi(): Command {
    const kinds = [this.#set, this.#set, this.#get, this.#delete, this.#count, this.#hash, this.#list];
    const queued = this.#some(1, 3, () => this.#pick(kinds).call(this));
    return {
      requests: [['MULTI'], ...queued.flatMap(({ requests }) => requests), ['EXEC']],
      attempted: queued.flatMap(({ attempted }) => attempted),
      accesses: (reply) => queued.flatMap((command, i) => command.accesses(itemsOf(reply)[i]!)),
    };
  }

  /** Two or more of the keys, in random order. */
  #distinct(keys: readonly string[]): string[] {
    const left = [...keys];
    return this.#some(2, keys.length, () => left.splice(this.#random.below(left.length), 1)[0]!);
  }

  #some<T>(min: number, max: number, draw: () => T): T[] {
    return Array.from({ length: min + this.#random.below(max - min + 1) }, draw);
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }
}

function single(words: readonly string[], attempted: Access[], accesses: Command['accesses']): Command {
  return { requests: [words], attempted, accesses };
}

function blind(words: readonly string[], writes: Access[]): Command {
  return single(words, writes, () => writes);
}

/** A command that writes only if its key is present, or only if it is absent. Otherwise it replies with nil or 0. */
export function conditional(words: readonly string[], needsKey: boolean, writes: Access[]): Command {
  const key = words[1]!;
  const done = [exists(key, needsKey), ...writes];
  return single(words, done, (reply) =>
    reply.kind === 'simple' || (reply.kind !== 'null' && numberOf(reply) === 1)
      ? done
      : [exists(key, !needsKey)],
  );
}

export function set(key: string, value: string): Command {
  return blind(['SET', key, value], [write(key, value)]);
}

export function setMany(pairs: readonly (readonly [key: string, value: string])[]): Command {
  return blind(
    ['MSET', ...pairs.flat()],
    pairs.map(([key, value]) => write(key, value)),
  );
}

export function remove(key: string): Command {
  return single(['DEL', key], [write(key, '')], (reply) => [
    exists(key, numberOf(reply) === 1),
    write(key, ''),
  ]);
}

export function increment(key: string, by: number): Command {
  const access = { kind: 'increment', key, by } as const;
  return single(by === 1 ? ['INCR', key] : ['INCRBY', key, `${by}`], [access], (reply) => [
    { ...access, result: numberOf(reply) },
  ]);
}

export function getMany(keys: readonly string[]): Command {
  return single(['MGET', ...keys], [], (reply) =>
    keys.map((key, i) => read(key, textOf(itemsOf(reply)[i]!))),
  );
}

/** A listing that finds this key or none. The key must not be the start of another. */
export function listed(key: string): Command {
  return single(['KEYS', `${key}*`], [], (reply) => [exists(key, itemsOf(reply).length > 0)]);
}

export function get(key: string): Command {
  return single(['GET', key], [], (reply) => [read(key, textOf(reply))]);
}

function ttl(key: string): Command {
  return single(['TTL', key], [], (reply) => [
    exists(key, numberOf(reply) !== -2),
    exists(`${key}.ttl`, numberOf(reply) >= 0),
  ]);
}

function range(key: string): Command {
  return single(['LRANGE', key, '0', '-1'], [], (reply) => [read(key, itemsOf(reply).map(textOf).join(''))]);
}

function getAll(key: string): Command {
  return single(['HMGET', key, ...FIELDS], [], (reply) =>
    FIELDS.map((field, i) => read(`${key}.${field}`, textOf(itemsOf(reply)[i]!))),
  );
}

function read(key: string, value: string): Access {
  return { kind: 'read', key, value };
}

function exists(key: string, isPresent: boolean): Access {
  return { kind: 'exists', key, isPresent };
}

function write(key: string, value: string): Access {
  return { kind: 'write', key, value };
}

function textOf(reply: Reply): string {
  if (reply.kind === 'null') return '';
  if (reply.kind !== 'bulk') throw new Error(`expected a string, and got ${show(reply)}`);
  return reply.bytes.toString();
}

function numberOf(reply: Reply): number {
  if (reply.kind !== 'integer') throw new Error(`expected a number, and got ${show(reply)}`);
  return Number(reply.text);
}

function itemsOf(reply: Reply): readonly Reply[] {
  if (reply.kind !== 'array') throw new Error(`expected a list, and got ${show(reply)}`);
  return reply.items;
}
