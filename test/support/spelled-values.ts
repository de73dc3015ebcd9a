/**
 * Collections that stand in for strings, so that the checkers of registers and transactions apply to them. A collection *spells*
 * a value with one element per character: the character, padding and, except in a list, its position. An append to a sorted
 * type therefore changes several leaves. The key's name gives the type.
 */
import type { Collection } from '../../src/collections/collection.ts';
import { collectionFromJson, collectionToJson } from '../../src/collections/json.ts';
import type { Instruction, Program } from './transaction-program.ts';

export const SPELLING_TYPES = ['list', 'hash', 'zset', 'set'] as const;
type SpellingType = (typeof SPELLING_TYPES)[number];

const PADDING = '~'.repeat(11);

/** Runs instructions of four arguments each. `set` shrinks the existing tree, and some appends rename it there and back. */
const SCRIPT = `
local SIZE = {list = 'LLEN', hash = 'HLEN', zset = 'ZCARD', set = 'SCARD'}
local ADD = {list = 'RPUSH', hash = 'HSET', zset = 'ZADD', set = 'SADD'}
local REMOVE = {hash = 'HDEL', zset = 'ZREM', set = 'SREM'}
local function add(type, key, value, from)
  local words, added = {}, {}
  for i = 1, #value do
    local element = value:sub(i, i) .. '${PADDING}' .. (type == 'list' and '' or from + i)
    if type == 'zset' then words[#words + 1] = from + i end
    words[#words + 1] = element
    if type == 'hash' then words[#words + 1] = from + i end
    added[element] = true
  end
  redis.call(ADD[type], key, unpack(words))
  return added
end
local run = {}
function run.get(type, key)
  if type == 'hash' then return redis.call('HKEYS', key) end
  if type == 'set' then return redis.call('SMEMBERS', key) end
  return redis.call(type == 'list' and 'LRANGE' or 'ZRANGE', key, 0, -1)
end
function run.delete(type, key) return redis.call('DEL', key) end
function run.append(type, key, value)
  add(type, key, value, redis.call(SIZE[type], key))
  if value:find('[05]7;') then
    redis.call('RENAME', key, 'renamed' .. key)
    redis.call('RENAME', 'renamed' .. key, key)
  end
  return redis.call(SIZE[type], key)
end
function run.set(type, key, value, ttl)
  local added, stale = add(type, key, value, 0), {}
  if type == 'list' then
    redis.call('LTRIM', key, -#value, -1)
  else
    for _, element in ipairs(run.get(type, key)) do
      if not added[element] then stale[#stale + 1] = element end
    end
    if #stale > 0 then redis.call(REMOVE[type], key, unpack(stale)) end
  end
  return ttl == '0' and redis.call('PERSIST', key) or redis.call('PEXPIRE', key, ttl)
end
local replies = {}
for i = 1, #ARGV, 4 do
  local key = ARGV[i + 1]
  replies[#replies + 1] = run[ARGV[i]](key:match('_(%l+)'), key, ARGV[i + 2], ARGV[i + 3])
end
return replies`;

export function spellingKey(name: string, type: SpellingType): string {
  return `${name}_${type}`;
}

/** Undefined for a key that holds strings. */
export function spellingTypeOf(key: string): SpellingType | undefined {
  return SPELLING_TYPES.find((type) => key.endsWith(`_${type}`));
}

export function elementsOf(type: SpellingType, value: string): string[] {
  return [...value].map((character, i) => `${character}${PADDING}${type === 'list' ? '' : i + 1}`);
}

export function collectionOf(type: SpellingType, value: string): Collection {
  const elements = elementsOf(type, value);
  const pairs = elements.map((element, i) => [element, type === 'zset' ? i + 1 : `${i + 1}`]);
  return collectionFromJson(
    type,
    type === 'list' || type === 'set' ? elements : Object.fromEntries(pairs),
    false,
  );
}

/** An element without padding stands for itself. */
export function spelledBy(elements: readonly string[]): string {
  return elements
    .map((element) => element.split(PADDING))
    .sort((a, b) => Number(a[1] ?? 0) - Number(b[1] ?? 0))
    .map(([character]) => character)
    .join('');
}

export function spelledIn(collection: Collection): string {
  const json = collectionToJson(collection);
  const contents = 'value' in json ? json.value : json.valueBase64;
  return spelledBy(Array.isArray(contents) ? contents : Object.keys(contents));
}

/** One command with the instruction's effect and reply, except that `get` returns elements. Undefined for a key of strings. */
export function spellingCommand(instruction: Instruction): string[] | undefined {
  const { kind, key } = instruction;
  const type = spellingTypeOf(key);
  if (type === undefined) return undefined;
  if (kind === 'delete') return ['DEL', key];
  if (kind === 'append' && type === 'list') return ['RPUSH', key, ...elementsOf(type, instruction.value)];
  if (kind !== 'get') return ['EVAL', `${SCRIPT}[1]`, '1', key, ...argumentsOf(instruction)];
  if (type === 'hash' || type === 'set') return [type === 'hash' ? 'HKEYS' : 'SMEMBERS', key];
  return [type === 'list' ? 'LRANGE' : 'ZRANGE', key, '0', '-1'];
}

/** Like {@link spellingCommand}, for a whole program. It returns an array of the replies. */
export function spellingScript(program: Program, declared: readonly string[]): string[] | undefined {
  if (spellingTypeOf(program[0]!.key) === undefined) return undefined;
  return ['EVAL', SCRIPT, `${declared.length}`, ...declared, ...program.flatMap(argumentsOf)];
}

function argumentsOf(instruction: Instruction): string[] {
  const { kind, key, value, ttlMs } = { value: '', ttlMs: 0, ...instruction };
  return [kind, key, value, `${ttlMs}`];
}
