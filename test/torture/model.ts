/** The sequential specification of one key: the reply of each command, and the value that it leaves. */
import { unreachable } from '../../src/base/errors.ts';

/** Null: the key is absent. */
export type Value = string | null;

export type Command =
  | { readonly kind: 'get' | 'delete' | 'getAndDelete' | 'increment' }
  | { readonly kind: 'set' | 'getAndSet' | 'setIfAbsent' | 'setIfPresent' | 'append'; readonly value: string }
  /** The client sends the version that it read with `expected`. Values are unique, so equal versions imply equal values. */
  | { readonly kind: 'compareAndSet'; readonly expected: string; readonly value: string }
  /** `value` names the holder. Locks do not expire within a run. */
  | { readonly kind: 'lock' | 'release'; readonly value: string };

/** `set` and `delete` reply true. An `increment` of a value that is not an integer replies false. */
export type Reply = Value | number | boolean;

export interface Transition {
  readonly reply: Reply;
  readonly value: Value;
}

export function execute(command: Command, value: Value): Transition {
  const writeIf = (condition: boolean, next: Value) => ({
    reply: condition,
    value: condition ? next : value,
  });
  switch (command.kind) {
    case 'get':
      return { reply: value, value };
    case 'set':
      return { reply: true, value: command.value };
    case 'delete':
      return { reply: true, value: null };
    case 'getAndSet':
      return { reply: value, value: command.value };
    case 'getAndDelete':
      return { reply: value, value: null };
    case 'setIfAbsent':
    case 'lock':
      return writeIf(value === null, command.value);
    case 'setIfPresent':
      return writeIf(value !== null, command.value);
    case 'compareAndSet':
      return writeIf(value === command.expected, command.value);
    case 'release':
      return writeIf(value === command.value, null);
    case 'append': {
      const next = (value ?? '') + command.value;
      return { reply: next.length, value: next };
    }
    case 'increment': {
      if (value !== null && !isInteger(value)) return { reply: false, value };
      const sum = Number(value ?? 0) + 1;
      return { reply: sum, value: String(sum) };
    }
    default:
      return unreachable(command);
  }
}

/** Whether this reply tells the client that the command changed nothing. */
export function changedNothing({ kind }: Command, reply: Reply): boolean {
  return kind === 'get' || reply === false || (kind === 'getAndDelete' && reply === null);
}

export function isInteger(text: string): boolean {
  return /^\d+$/.test(text);
}
