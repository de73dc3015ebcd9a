/**
 * Transactions as the explorer and the torture test draw them: short programs of instructions on a few keys, independent of any
 * protocol. This file draws them, and turns a program and its results into accesses for the serializability check.
 */
import { unreachable } from '../../src/base/errors.ts';
import type { Random } from '../../src/ports/random.ts';
import { markOf } from './appends.ts';
import { type Access, contentAfter, type KeyContent, writeOf } from './transaction-history.ts';

export type Instruction = { readonly key: string } & (
  | { readonly kind: 'get' | 'delete' }
  | { readonly kind: 'set'; readonly value: string; readonly ttlMs?: number }
  | { readonly kind: 'append'; readonly value: string }
  | { readonly kind: 'increment'; readonly by: number }
);

export type Program = readonly Instruction[];

/** The value of a `get` ('' if absent), the length after an `append`, or the sum after an `increment`. Ignored for the others. */
export type Result = string | number;

/** The prefix of keys that only transfers write. */
export const ACCOUNT = 'account';
/** The prefix of keys that only {@link drawLease} writes. */
export const LEASE = 'lease';

const TTL_MS_MAX = 40;
const AMOUNT_MAX = 1_000_000;

/** @param results undefined if the outcome is unknown. */
export function accessesOf(program: Program, results?: readonly Result[]): Access[] {
  return program.flatMap((instruction, i): Access[] => {
    const { key } = instruction;
    const result = results?.[i];
    switch (instruction.kind) {
      case 'get':
        return result === undefined ? [] : [{ kind: 'read', key, value: String(result) }];
      case 'delete':
        return [{ kind: 'write', key, value: '' }];
      case 'set':
        return [writeOf(key, instruction.value, instruction.ttlMs)];
      case 'append':
        return [{ ...instruction, ...(result === undefined ? {} : { length: Number(result) }) }];
      case 'increment':
        return [{ ...instruction, ...(result === undefined ? {} : { result: Number(result) }) }];
      default:
        return unreachable(instruction);
    }
  });
}

export function keysOf(program: Program): string[] {
  return [...new Set(program.map(({ key }) => key))];
}

/** A program as an optimistic client runs it: it reads every key, computes the new values, and writes them if nothing has changed. */
export interface OptimisticRun {
  /** Only `set` and `delete`. */
  readonly writes: Program;
  /** The reads and the writes. */
  readonly accesses: readonly Access[];
}

/** @param values what the client has read, in the order of {@link keysOf}. */
export function runOptimistically(program: Program, values: readonly string[]): OptimisticRun {
  const keys = keysOf(program);
  const writes = keys.flatMap((key, i): Instruction[] => {
    const own = program.filter((instruction) => instruction.key === key && instruction.kind !== 'get');
    if (own.length === 0) return [];
    let content: KeyContent = { value: values[i]!, mayExpire: false };
    // A value that cannot be incremented is wrong, and the check of the read reports it.
    for (const access of accessesOf(own)) content = contentAfter(content, access) ?? content;
    const last = own.at(-1)!;
    return [
      last.kind === 'set' || last.kind === 'delete' ? last : { kind: 'set', key, value: content.value },
    ];
  });
  const reads = keys.map((key, i): Access => ({ kind: 'read', key, value: values[i]! }));
  return { writes, accesses: [...reads, ...accessesOf(writes)] };
}

export function snapshotOf(keys: readonly string[]): Program {
  return keys.map((key) => ({ kind: 'get', key }));
}

/** Amounts hardly ever repeat, so a balance shows which transfers with an unknown outcome took effect. */
export function drawTransfer(accounts: readonly string[], random: Random): Program {
  const [from, to] = drawKeys(accounts, random) as [string, string];
  const by = 1 + random.below(AMOUNT_MAX);
  return [
    { kind: 'increment', key: from, by: -by },
    { kind: 'increment', key: to, by },
  ];
}

/**
 * Appends to, overwrites or only reads each of several keys.
 * @param name used by no other program.
 */
export function drawUpdate(keys: readonly string[], name: string, random: Random): Program {
  return drawKeys(keys, random).flatMap((key, i): Instruction[] => {
    const choice = random.below(4);
    if (choice === 0 && i > 0) return [{ kind: 'get', key }];
    const write = drawWrite(key, name, random);
    return choice === 1 ? [write] : [{ kind: 'get', key }, write];
  });
}

/** Overwrites all keys, and lets one of them expire. */
export function drawLease(keys: readonly string[], name: string, random: Random): Program {
  const [expiring, ttlMs] = [random.below(keys.length), drawTtlMs(random)];
  return keys.map((key, i) => ({ kind: 'set', key, value: name, ...(i === expiring && { ttlMs }) }));
}

export function drawWrite(key: string, name: string, random: Random): Instruction {
  const choice = random.below(10);
  if (choice < 5) return { kind: 'append', key, value: markOf(name) };
  if (choice < 8) return { kind: 'set', key, value: name };
  if (choice < 9) return { kind: 'set', key, value: name, ttlMs: drawTtlMs(random) };
  return { kind: 'delete', key };
}

export function drawTtlMs(random: Random): number {
  return 1 + random.below(TTL_MS_MAX);
}

/** Two or more of the keys, in random order. */
export function drawKeys(keys: readonly string[], random: Random): string[] {
  const left = [...keys];
  const length = 2 + random.below(keys.length - 1);
  return Array.from({ length }, () => left.splice(random.below(left.length), 1)[0]!);
}
