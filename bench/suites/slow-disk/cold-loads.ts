/** The requests for keys beyond the record cache, one kind for each path that reads a file. */
import type { CommandArgs } from '../../protocols/batch-connection.ts';

export const HASHES = 40;
export const HASH_FIELDS = 5000;
const FIELD_VALUE = 'v'.repeat(100);
const READ_UNDECLARED = "return redis.call('STRLEN', ARGV[1])";

export interface Picker {
  /** A random string key. */
  key(): string;
  below(limit: number): number;
}

export interface ColdLoad {
  readonly name: string;
  /** Its rate as a share of `--rate`, so that no load saturates the nodes. */
  readonly share: number;
  commands(pick: Picker): CommandArgs[];
}

export function fieldWrite(hash: number, field: number): CommandArgs {
  return ['HSET', `hash:${hash}`, `field:${field}`, FIELD_VALUE];
}

export const COLD_LOADS: readonly ColdLoad[] = [
  { name: 'get', share: 1, commands: (pick) => [['GET', pick.key()]] },
  { name: 'atomic', share: 1 / 3, commands: (pick) => [['EXPIRE', pick.key(), '86400']] },
  { name: 'list', share: 1 / 30, commands: (pick) => [['KEYS', `${pick.key().slice(0, -1)}*`]] },
  {
    name: 'transaction',
    share: 1 / 15,
    commands: (pick) => [['MULTI'], ['APPEND', pick.key(), ''], ['APPEND', pick.key(), ''], ['EXEC']],
  },
  { name: 'script', share: 1 / 6, commands: (pick) => [['EVAL', READ_UNDECLARED, '0', pick.key()]] },
  {
    name: 'hget',
    share: 1 / 3,
    commands: (pick) => [['HGET', `hash:${pick.below(HASHES)}`, `field:${pick.below(HASH_FIELDS)}`]],
  },
  {
    name: 'hset',
    share: 1 / 15,
    commands: (pick) => [fieldWrite(pick.below(HASHES), pick.below(HASH_FIELDS))],
  },
  { name: 'set', share: 1 / 2, commands: (pick) => [['SET', pick.key(), FIELD_VALUE]] },
];
