/**
 * A model of a group's commands on one key, beside a two-phase write with a lower version (`src/docs/atomic-operations.md`). Unless the key is
 * a proposal, the replicas answer that write with a plain STALE, and it counts as accepted. So there must be a place among the group's commands
 * at which it changes neither a result nor the final value.
 */
import type { Model } from './search.ts';

/** For each rule, the invariant that fails without it. */
export const GROUP_OVERWRITE_RULES = {
  'an operation behind a DEL makes its key a proposal': 'an acknowledged write has a place in the order',
  'an operation that is the first write makes its key a proposal':
    'an acknowledged write has a place in the order',
};

type Rule = keyof typeof GROUP_OVERWRITE_RULES;
type Value = number | null;
type Command = (value: Value) => readonly [result: unknown, next: Value];

const COMMANDS = {
  GET: (value) => [value, value],
  SET: () => ['OK', 10],
  DEL: (value) => [value !== null, null],
  INCR: (value) => [(value ?? 0) + 1, (value ?? 0) + 1],
  SETNX: (value) => [value === null, value ?? 20],
} satisfies Record<string, Command>;

type Name = keyof typeof COMMANDS;

const OTHER_WRITES: readonly Value[] = [100, null];
const COMMANDS_MAX = 5;

export function groupOverwriteModel(broken?: Rule): Model<{ readonly prefix: readonly Name[] }> {
  function isProposal(prefix: readonly Name[]): boolean {
    const first = prefix.findIndex((name) => name === 'INCR' || name === 'SETNX');
    const before = prefix.slice(0, first);
    if (first < 0 || before.includes('SET')) return false;
    const rule: Rule = before.includes('DEL')
      ? 'an operation behind a DEL makes its key a proposal'
      : 'an operation that is the first write makes its key a proposal';
    return rule !== broken;
  }

  return {
    initial: { prefix: [] },
    *steps({ prefix }) {
      if (prefix.length < COMMANDS_MAX)
        for (const name of Object.keys(COMMANDS) as Name[]) yield [name, { prefix: [...prefix, name] }];
    },
    violation({ prefix }) {
      if (isProposal(prefix)) return undefined;
      for (const stored of [null, 1]) {
        const alone = run(prefix, stored);
        // Without a record of the group, the other write is simply stored afterwards.
        if (!alone.hasRecord) continue;
        const hasPlace = (value: Value) =>
          [...prefix.keys(), prefix.length].some((at) => run(prefix, stored, at, value).seen === alone.seen);
        if (!OTHER_WRITES.every(hasPlace)) return 'an acknowledged write has a place in the order';
      }
      return undefined;
    },
  };
}

/** @param at the other write precedes this command. */
function run(prefix: readonly Name[], stored: Value, at = -1, written: Value = null) {
  const results: unknown[] = [];
  let [value, hasRecord] = [stored, false];
  for (const [i, name] of prefix.entries()) {
    if (i === at) value = written;
    const [result, next] = COMMANDS[name](value);
    hasRecord ||= name === 'SET' || next !== value;
    results.push(result);
    value = next;
  }
  return { hasRecord, seen: JSON.stringify([results, at === prefix.length ? written : value]) };
}
