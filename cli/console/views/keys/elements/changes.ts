/**
 * The commands that edit or delete one element, if it is still as the user saw it. They compare the element and not the key's
 * version, so they also succeed while clients write other elements. None empties the key on the way, which would drop its TTL.
 */
import type { Command } from '../../../api/redis.ts';
import type { Element, ElementPage } from './element.ts';

/** The element that the user chose, and the page that showed it. */
export interface Target {
  readonly key: Uint8Array;
  readonly element: Element;
  readonly page: ElementPage;
}

export interface Change {
  readonly permissions: readonly string[];
  /** Its reply is an {@link OUTCOME}, or else the value that the element has now. */
  readonly command: (target: Target, replacement: Uint8Array) => Command;
}

/** SREM and XDEL reply with the first two by themselves. */
export const OUTCOME = { gone: 0, done: 1, shifted: 2, duplicate: 3 } as const;

/** HSET would remove the field's TTL, and HSETEX does not work until all nodes know it. */
const WRITE_FIELD = `
if redis.call('hpexpiretime', key, 'FIELDS', 1, name)[1] < 0 then redis.call('hset', key, name, new)
else redis.call('hsetex', key, 'KEEPTTL', 'FIELDS', 1, name, new) end`;

const WRITE_FIELD_TTL = `
if new == '' then redis.call('hpersist', key, 'FIELDS', 1, name)
else redis.call('hpexpire', key, new, 'FIELDS', 1, name) end`;

export const SET_FIELD = ifValueIsSame('hget', ['hset', 'hpexpiretime'], WRITE_FIELD);
/** The replacement is the TTL in ms, or empty for none. */
export const SET_FIELD_TTL = ifValueIsSame('hget', ['hpexpire', 'hpersist'], WRITE_FIELD_TTL);
export const DELETE_FIELD = ifValueIsSame('hget', ['hdel'], "redis.call('hdel', key, name)");
export const SET_SCORE = ifValueIsSame('zscore', ['zadd'], "redis.call('zadd', key, new, name)");
export const DELETE_SCORED = ifValueIsSame('zscore', ['zrem'], "redis.call('zrem', key, name)");
export const DELETE_MEMBER = byName('srem');
export const DELETE_ENTRY = byName('xdel');

const RENAME_SCRIPT = `
local key, old, new = KEYS[1], ARGV[1], ARGV[2]
if redis.call('sismember', key, old) == 0 then return ${OUTCOME.gone} end
if new == old then return ${OUTCOME.done} end
if redis.call('sismember', key, new) == 1 then return ${OUTCOME.duplicate} end
-- Fails before the first write if the user may not remove members.
redis.call('srem', key, new)
redis.call('sadd', key, new)
return redis.call('srem', key, old)`;

export const RENAME_MEMBER: Change = {
  permissions: ['sadd', 'srem', 'sismember', 'eval'],
  command: ({ key, element }, name) => ['EVAL', RENAME_SCRIPT, 1, key, element.name!, name],
};

export const SET_ITEM: Change = {
  permissions: ['lset', 'llen', 'lrange', 'eval'],
  command: (target, value) => ifListIsSame(target, value, "redis.call('lset', key, index, new)"),
};

/** No command removes by index, so the element first gets a unique value. A script's error undoes nothing, hence the second LSET. */
const REMOVE_ITEM = `
redis.call('lset', key, index, new)
local removed = redis.pcall('lrem', key, index < size / 2 and 1 or -1, new)
if removed ~= 1 then
  redis.call('lset', key, index, seen)
  return removed
end`;

export const DELETE_ITEM: Change = {
  permissions: ['lrem', ...SET_ITEM.permissions],
  command: (target) => ifListIsSame(target, crypto.getRandomValues(new Uint8Array(16)), REMOVE_ITEM),
};

function byName(command: string): Change {
  return { permissions: [command], command: ({ key, element }) => [command, key, element.name!] };
}

function ifValueIsSame(read: string, permissions: readonly string[], write: string): Change {
  const script = `
local key, name, seen, new = KEYS[1], unpack(ARGV)
local current = redis.call('${read}', key, name)
if current ~= seen then return current or ${OUTCOME.gone} end
${write}
return ${OUTCOME.done}`;
  return {
    permissions: [...permissions, read, 'eval'],
    command: ({ key, element }, value) => ['EVAL', script, 1, key, element.name!, element.value!, value],
  };
}

/** An equal value at the index may be another element after a shift. So the length and the whole page must be unchanged too. */
function ifListIsSame({ key, element, page }: Target, value: Uint8Array, write: string): Command {
  const script = `
local key, size, first, index, new = KEYS[1], tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), ARGV[4]
local page = { unpack(ARGV, 5) }
if redis.call('llen', key) ~= size then return ${OUTCOME.shifted} end
local current = redis.call('lrange', key, first, first + #page - 1)
for i, value in ipairs(page) do
  if current[i] ~= value then return ${OUTCOME.shifted} end
end
local seen = page[index - first + 1]
${write}
return ${OUTCOME.done}`;
  const shown = page.elements.toSorted((a, b) => a.rank! - b.rank!);
  const place = [page.size!, shown[0]!.rank!, element.rank!];
  return ['EVAL', script, 1, key, ...place, value, ...shown.map((each) => each.value!)];
}
