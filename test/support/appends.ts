/**
 * Appends in the history of a register. Each appends a unique mark, so a value tells all that was appended to it, and in
 * which order: the values that grow out of one another are a chain, which nothing can come between. What is left to say once each chain
 * is sound in itself is when it began: to the rest of the search it is one value, that of its root.
 */
import type { Operation, Violation } from './register-history.ts';

const MARK = /\+[^+;]*;/g;

/** What is appended, for a name that is given once. */
export function markOf(name: string): string {
  return `+${name};`;
}

interface Link {
  readonly operation: Operation;
  /** The value that it saw, or made. */
  readonly value: string;
  readonly isRead: boolean;
}

/** @returns the history with every chain as one value, or why there is none. */
export function withoutAppends(history: readonly Operation[]): readonly Operation[] | Violation {
  if (!history.some(({ kind }) => kind === 'append')) return history;
  const chains = new Map<string, Link[]>();
  const rest: Operation[] = [];
  const seen = valuesBehind(history);
  if (!(seen instanceof Map)) return seen;
  for (const operation of history) {
    const link = linkOf(operation, seen);
    if (link === undefined) {
      if (operation.kind !== 'append') rest.push(operation);
      continue;
    }
    if (operation.length !== undefined && operation.length !== link.value.length)
      return {
        reason: `the append that made ${link.value} returned the length ${operation.length}`,
        operations: [operation],
      };
    const root = rootOf(link.value);
    const chain = chains.get(root);
    if (chain === undefined) chains.set(root, [link]);
    else chain.push(link);
  }
  for (const [root, chain] of chains) {
    const violation = problemWithin(chain);
    if (violation !== undefined) return violation;
    for (const link of chain) rest.push(...asOperationsOnRoot(root, link));
  }
  return rest;
}

/** By mark, the value that ends with it, as a client has seen it. A mark that ends two different values was appended twice. */
function valuesBehind(history: readonly Operation[]): Map<string, string> | Violation {
  const seen = new Map<string, string>();
  for (const operation of history) {
    const { kind, value, before, returnedAt } = operation;
    if (returnedAt === Infinity || (kind === 'append' && before === undefined)) continue;
    const whole = kind === 'append' ? before! + value : value;
    for (const { 0: mark, index } of whole.matchAll(MARK)) {
      const made = whole.slice(0, index + mark.length);
      const known = seen.get(mark) ?? made;
      if (known !== made)
        return { reason: `${mark} was appended twice: ${known} and ${made}`, operations: [operation] };
      seen.set(mark, made);
    }
  }
  return seen;
}

function linkOf(operation: Operation, seen: ReadonlyMap<string, string>): Link | undefined {
  const { kind, value, before } = operation;
  if (kind === 'append') {
    const made = before === undefined ? seen.get(value) : before + value;
    return made === undefined ? undefined : { operation, value: made, isRead: false };
  }
  if (value === '' || kind === 'exists') return undefined;
  return { operation, value, isRead: kind === 'read' };
}

function rootOf(value: string): string {
  const end = value.indexOf('+', value.startsWith('+') ? 1 : 0);
  return end < 0 ? value : value.slice(0, end);
}

/** Every value must continue the one before, and nothing may have ended before what it was built on began. */
function problemWithin(chain: Link[]): Violation | undefined {
  chain.sort((a, b) => a.value.length - b.value.length || Number(a.isRead) - Number(b.isRead));
  let latest = chain[0]!;
  for (let i = 1; i < chain.length; i++) {
    const [before, link] = [chain[i - 1]!, chain[i]!];
    const operations = [before.operation, link.operation];
    if (!link.value.startsWith(before.value))
      return { reason: `${link.value} and ${before.value} were built on the same value`, operations };
    if (!link.isRead && !before.isRead && link.value === before.value)
      return { reason: `${link.value} was made twice`, operations };
    const isLater = before.value !== link.value || !before.isRead;
    if (isLater && before.operation.calledAt > latest.operation.calledAt) latest = before;
    if (latest.value !== link.value || !latest.isRead)
      if (link.operation.returnedAt < latest.operation.calledAt)
        return {
          reason: `${link.value} was there before ${latest.value} was begun`,
          operations: [latest.operation, link.operation],
        };
  }
  return undefined;
}

function asOperationsOnRoot(root: string, { operation, value, isRead }: Link): Operation[] {
  const { kind, calledAt, returnedAt, by = '' } = operation;
  const asRead = { kind: 'read', value: root, calledAt, returnedAt, by } as const;
  if (isRead) return [asRead];
  if (kind !== 'append') return [operation];
  if (value !== root) return returnedAt === Infinity ? [] : [asRead];
  // It was appended to nothing: there must have been nothing meanwhile.
  const asWrite = { ...asRead, kind: 'write' } as const;
  return returnedAt === Infinity ? [asWrite] : [{ ...asRead, value: '' }, asWrite];
}
