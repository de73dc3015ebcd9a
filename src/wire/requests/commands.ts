/** COMMAND, BLOCK and EVAL, whose `reply` is that of Redis, in RESP3. */
import { DATABASE_COUNT } from '../../base/databases.ts';
import { BLOCK, COMMAND, EVAL } from '../message-type.ts';
import * as s from '../schema.ts';
import { ROUND } from './change.ts';
import { budget, readQuorum, timeout, u32 } from './fields.ts';

const byteStrings = (name: string) => s.described(`${name} must be an array of bytes`, s.array(s.bytes));
const db = s.optional(s.integer(0, DATABASE_COUNT - 1));
/** Only a command that is not on collections has `db`, and its keys then have no prefix. */
const call = { command: s.fallback(s.string, ''), args: byteStrings('args'), redisOrder: s.flag, db };

export const COMMAND_CALL = s.map(call);
/** The operation `command` of a CHANGE or a TRANSACT, if it has a key. */
export const COMMAND_OPERATION = s.map({ ...call, seed: s.optional(u32) });
export const COMMAND_RESULT = s.map({ reply: s.bytes });

export const COMMAND_RPC = {
  type: COMMAND,
  // An invalid `r` becomes null, because only a command on one key refuses it.
  request: s.map({ ...call, budget, r: s.fallback(s.nullable(readQuorum), null) }),
  /** With a `transfer`, `reply` is only the first piece. */
  reply: s.map({ reply: s.bytes, transfer: s.optional(s.string) }),
};

/** One that need not wait runs as a COMMAND. */
export const BLOCK_RPC = { ...COMMAND_RPC, type: BLOCK };

export const EVAL_RPC = {
  type: EVAL,
  request: s.map({
    source: s.optional(s.bytes),
    sha: s.optional(s.where(s.string, (sha) => /^[0-9a-f]{40}$/.test(sha))),
    keys: byteStrings('keys'),
    args: byteStrings('args'),
    readOnly: s.optional(s.boolean),
    db,
    budget: s.optional(timeout),
    round: ROUND,
  }),
  /** It has `reply`, `missing` or `skipped`. */
  reply: s.map({
    reply: s.lenient(s.bytes),
    sha: s.lenient(s.string),
    missing: s.flag,
    skipped: s.flag,
    ordered: s.flag,
  }),
};
