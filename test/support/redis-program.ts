/** Runs a transaction's program over the Redis protocol, in each form that Redis offers, on any kind of connection. */

import { unreachable } from '../../src/base/errors.ts';
import type { Random } from '../../src/ports/random.ts';
import { type Reply, show } from '../clients/resp-reply.ts';
import type { RecordedTransaction } from './recorded-transaction.ts';
import { spelledBy, spellingCommand, spellingScript } from './spelled-values.ts';
import {
  ACCOUNT,
  accessesOf,
  type Instruction,
  keysOf,
  LEASE,
  type Program,
  type Result,
  runOptimistically,
  snapshotOf,
} from './transaction-program.ts';

/** `plain` is one command outside a transaction: a single instruction, or an MGET for several reads. */
export type RedisForm = 'plain' | 'multi' | 'watch' | 'eval' | 'eval-undeclared';

/** The forms that can run any program. MULTI is listed twice, so that it is drawn more often. */
const TRANSACTION_FORMS: readonly RedisForm[] = ['multi', 'multi', 'watch', 'eval', 'eval-undeclared'];

/** Sends commands in one write, and returns a reply for each. */
export type Exchange = (commands: readonly string[][]) => Promise<readonly Reply[]>;

/** Runs the commands in ARGV, each of which is a line of words. */
const SCRIPT = `
local replies = {}
for i, line in ipairs(ARGV) do
  local words = {}
  for word in string.gmatch(line, '%S+') do words[#words + 1] = word end
  replies[i] = redis.call(unpack(words))
end
return replies`;

/** A single instruction is always plain. So are half of the snapshots of accounts and leases: MGET is a snapshot only without plain writes. */
export function drawRedisForm(program: Program, random: Random): RedisForm {
  const mayUseMget = program.every(
    ({ kind, key }) => kind === 'get' && (key.startsWith(ACCOUNT) || key.startsWith(LEASE)),
  );
  if (program.length === 1 || (mayUseMget && random.below(2) === 0)) return 'plain';
  return TRANSACTION_FORMS[random.below(TRANSACTION_FORMS.length)]!;
}

/**
 * Keeps `record` up to date, so that it is also right if `exchange` rejects or never settles.
 * @throws Error for a reply that the protocol does not allow.
 */
export async function runOverRedis(
  form: RedisForm,
  program: Program,
  exchange: Exchange,
  record: RecordedTransaction,
): Promise<void> {
  if (form === 'watch') return runWatched(program, exchange, record);
  record.sending(accessesOf(program));
  const reply = (await exchange(commandsOf(form, program))).at(-1)!;
  if (reply.kind === 'error') return noteError(reply.text, record);
  const replies = form === 'plain' && program.length === 1 ? [reply] : itemsOf(reply, program.length);
  record.succeeded(accessesOf(program, replies.map(resultOf)));
}

async function runWatched(program: Program, exchange: Exchange, record: RecordedTransaction): Promise<void> {
  const keys = keysOf(program);
  const replies = await exchange([['WATCH', ...keys], ...snapshotOf(keys).map(typedCommandOf)]);
  const error = replies.find(({ kind }) => kind === 'error');
  if (error !== undefined) {
    await exchange([['UNWATCH']]);
    return record.failed(show(error), true);
  }
  const { writes, accesses } = runOptimistically(program, replies.slice(1).map(resultOf).map(String));
  record.sending(accesses);
  const reply = (await exchange(commandsOf('multi', writes))).at(-1)!;
  if (reply.kind === 'error') return noteError(reply.text, record);
  if (reply.kind === 'null') return record.conflicted();
  itemsOf(reply, writes.length).forEach(resultOf);
  record.succeeded(accesses);
}

function commandsOf(form: Exclude<RedisForm, 'watch'>, program: Program): string[][] {
  const commands = program.map(typedCommandOf);
  if (form === 'plain')
    return commands.length === 1 ? commands : [['MGET', ...program.map(({ key }) => key)]];
  if (form === 'multi') return [['MULTI'], ...commands, ['EXEC']];
  const keys = keysOf(program).slice(0, form === 'eval' ? undefined : 1);
  return [
    spellingScript(program, keys) ?? [
      'EVAL',
      SCRIPT,
      `${keys.length}`,
      ...keys,
      ...commands.map((words) => words.join(' ')),
    ],
  ];
}

function typedCommandOf(instruction: Instruction): string[] {
  return spellingCommand(instruction) ?? commandOf(instruction);
}

export function commandOf(instruction: Instruction): string[] {
  const { key } = instruction;
  switch (instruction.kind) {
    case 'get':
      return ['GET', key];
    case 'delete':
      return ['DEL', key];
    case 'set': {
      const { value, ttlMs } = instruction;
      return ['SET', key, value, ...(ttlMs === undefined ? [] : ['PX', `${ttlMs}`])];
    }
    case 'append':
      return ['APPEND', key, instruction.value];
    case 'increment':
      return ['INCRBY', key, `${instruction.by}`];
    default:
      return unreachable(instruction);
  }
}

function noteError(text: string, record: RecordedTransaction): void {
  record.failed(text, !text.endsWith('it may have happened'));
}

function itemsOf(reply: Reply, count: number): readonly Reply[] {
  if (reply.kind === 'array' && reply.items.length === count) return reply.items;
  throw new Error(`expected ${count} replies, and got ${show(reply)}`);
}

function resultOf(reply: Reply): Result {
  if (reply.kind === 'bulk') return reply.bytes.toString();
  if (reply.kind === 'array') return spelledBy(reply.items.map(resultOf).map(String));
  if (reply.kind === 'integer') return Number(reply.text);
  if (reply.kind === 'null' || reply.kind === 'simple') return '';
  throw new Error(`an instruction was answered with ${show(reply)}`);
}
