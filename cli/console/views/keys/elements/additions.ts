/** The commands that add one element. None replaces an element, or recreates a key that has gone, which would have no TTL. */
import type { Command } from '../../../api/redis.ts';
import { OUTCOME } from './changes.ts';

export interface Addition {
  /** What the user enters. */
  readonly inputs: readonly ('Field' | 'Value' | 'Member' | 'Score')[];
  /** The inputs may be given several times. */
  readonly repeats?: boolean;
  /** The user chooses between the head and the tail. */
  readonly hasEnds?: boolean;
  readonly permissions: readonly string[];
  readonly command: (key: Uint8Array, inputs: readonly Uint8Array[], isAtHead: boolean) => Command;
  /** Converts a reply that is not an {@link OUTCOME} already. */
  readonly outcomeOf?: (reply: unknown) => number;
}

export const ADD_FIELD = ifNameIsNew(['Field', 'Value'], 'hlen', 'hsetnx', 'name, value');
export const ADD_MEMBER = ifNameIsNew(['Member'], 'scard', 'sadd', 'name');
export const ADD_SCORED = ifNameIsNew(['Member', 'Score'], 'zcard', 'zadd', "'NX', value, name");

export const ADD_ITEM: Addition = {
  inputs: ['Value'],
  hasEnds: true,
  permissions: ['lpushx', 'rpushx'],
  command: (key, inputs, isAtHead) => [isAtHead ? 'LPUSHX' : 'RPUSHX', key, ...inputs],
  outcomeOf: (length) => (length === 0 ? OUTCOME.gone : OUTCOME.done),
};

export const ADD_ENTRY: Addition = {
  inputs: ['Field', 'Value'],
  repeats: true,
  permissions: ['xadd'],
  command: (key, inputs) => ['XADD', key, 'NOMKSTREAM', '*', ...inputs],
  outcomeOf: (id) => (id === null ? OUTCOME.gone : OUTCOME.done),
};

function ifNameIsNew(
  inputs: Addition['inputs'],
  count: string,
  write: string,
  writeArguments: string,
): Addition {
  const script = `
local key, name, value = KEYS[1], unpack(ARGV)
if redis.call('${count}', key) == 0 then return ${OUTCOME.gone} end
return redis.call('${write}', key, ${writeArguments}) == 1 and ${OUTCOME.done} or ${OUTCOME.duplicate}`;
  return {
    inputs,
    permissions: [write, count, 'eval'],
    command: (key, values) => ['EVAL', script, 1, key, ...values],
  };
}
