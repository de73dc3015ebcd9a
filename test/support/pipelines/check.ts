/**
 * Checks the order of pipelined commands, as `cli/docs/pipelines.md` states it. All operations on the keys of one round must be strictly
 * serializable, with each command as a transaction and the order of each pipeline as a further constraint.
 */
import { checkSerializability } from '../serializability.ts';
import { type Access, describeTransaction, isWriting, type Transaction } from '../transaction-history.ts';

/**
 * What a pipeline's commands without a definite reply must do:
 * - `any`: each takes effect at any time, or never. That is all that holds after two failures.
 * - `prefix`: each takes effect only after all commands before it.
 * - `all`: and all of them take effect, although the client has closed its connection.
 */
export type Remainder = 'any' | 'prefix' | 'all';

export interface CheckedPipeline {
  /** In the order sent. */
  readonly commands: readonly (Transaction & { readonly error?: string | undefined })[];
  readonly remainder: Remainder;
}

export interface Round {
  readonly pipelines: readonly CheckedPipeline[];
  /** The operations of other clients on the same keys. */
  readonly others: readonly Transaction[];
  /** Whether DEL may count only a key that existed. While too few replicas answer, it counts every key. */
  readonly hasExactDeletes: boolean;
  /** By this time, a pipeline whose remainder is `all` has ended. */
  readonly endedAt: number;
}

const LOST = 'a closed connection has lost commands';
const STRENGTH: readonly Remainder[] = ['any', 'prefix', 'all'];

/** @returns undefined if the round is correct. Otherwise one line that begins with the weakest rule that it breaks. */
export function findDisorder(given: Round): string | undefined {
  const round = given.hasExactDeletes ? given : withoutDeleteReplies(given);
  const dropped = given.pipelines
    .flatMap(({ commands, remainder }) => (remainder === 'all' ? commands : []))
    .find((command) => command.error?.startsWith('CONNECTION_LOST'));
  if (dropped !== undefined) return `${LOST}: ${describeTransaction(dropped)}`;
  const overtaking = round.pipelines.map(findOvertaking).find((problem) => problem !== undefined);
  // A prefix nearly always remains, and is far cheaper to search for than any subset in any order.
  if (problemOf(historyOf(round, 'prefix', 'all')) === undefined) return overtaking;
  const all = [...round.pipelines.flatMap(({ commands }) => commands), ...round.others];
  const rules: [string, Transaction[]][] = [
    ['a key is not linearizable', all.flatMap(splitByKey)],
    ['a command on several keys is not atomic', all],
    ['acknowledged commands are out of order', historyOf(round, 'any', 'any')],
    ['what remains of a pipeline is no prefix', historyOf(round, 'any', 'prefix')],
    [LOST, historyOf(round, 'any', 'all')],
  ];
  if (problemOf(rules.at(-1)![1]) === undefined) return overtaking;
  const problems = rules.map(([rule, history]) => ({ rule, ...problemOf(history) }));
  const { rule, text } = problems.find(({ kind }) => kind === 'violation') ?? {
    ...problems.at(-1),
    rule: 'undecided',
  };
  return `${rule}: ${text}`;
}

function problemOf(history: readonly Transaction[]) {
  const verdict = checkSerializability(history);
  if (verdict.kind === 'serializable') return undefined;
  const { kind, reason, transactions } = verdict;
  return { kind, text: `${reason} (${transactions.map(describeTransaction).join('; ')})` };
}

/** The round's transactions, with each pipeline's remainder raised to `min` and lowered to `max`. */
function historyOf({ pipelines, others, endedAt }: Round, min: Remainder, max: Remainder): Transaction[] {
  const [low, high] = [STRENGTH.indexOf(min), STRENGTH.indexOf(max)];
  const ordered = pipelines.flatMap(({ commands, remainder }, sequence) => {
    const required = STRENGTH[Math.min(high, Math.max(low, STRENGTH.indexOf(remainder)))];
    return [...commands, ...(required === 'all' ? [endOf(commands.at(-1)!, endedAt)] : [])].map((command) =>
      command.outcome === 'ok' || required !== 'any' ? { ...command, sequence } : command,
    );
  });
  return [...ordered, ...others];
}

/** An acknowledged read of a key that nobody writes. At the end of a sequence, it requires all that is before it. */
function endOf(last: Transaction, returnedAt: number): Transaction {
  const accesses = [{ kind: 'exists', key: 'the end', isPresent: false }] as const;
  return { ...last, accesses, outcome: 'ok', returnedAt };
}

/** A write that may have happened can still take effect at any time, so the node must not acknowledge a command behind it. */
function findOvertaking({ commands }: CheckedPipeline): string | undefined {
  const at = commands.findIndex(({ outcome, accesses }) => outcome === 'unknown' && accesses.some(isWriting));
  const later = commands.find(({ outcome }, i) => at >= 0 && i > at && outcome === 'ok');
  return (
    later &&
    `a command ran behind an unknown outcome: ${[commands[at]!, later].map(describeTransaction).join('; ')}`
  );
}

/** The parts `key.part` stay with their key. */
function splitByKey(transaction: Transaction): Transaction[] {
  const byKey = Map.groupBy(transaction.accesses, ({ key }) => key.split('.')[0]);
  return [...byKey.values()].map((accesses) => ({ ...transaction, accesses }));
}

function withoutDeleteReplies(round: Round): Round {
  const isDelete = ([first, ...rest]: readonly Access[]) =>
    first?.kind === 'exists' &&
    first.isPresent &&
    !first.key.includes('.') &&
    rest.length > 0 &&
    rest.every((access) => access.kind === 'write' && access.value === '');
  const pipelines = round.pipelines.map(({ commands, remainder }) => ({
    remainder,
    commands: commands.map((each) =>
      isDelete(each.accesses) ? { ...each, accesses: each.accesses.slice(1) } : each,
    ),
  }));
  return { ...round, pipelines };
}
