/** The input and the result of the strict-serializability check, and the effect of an access on a key. */

/** One step of a transaction on one key. The value '' stands for an absent key. */
export type Access = { readonly key: string } & (
  | { readonly kind: 'read'; readonly value: string }
  | { readonly kind: 'exists'; readonly isPresent: boolean }
  /** `mayExpire`: the key may become absent by itself, at any time until the next write. */
  | { readonly kind: 'write'; readonly value: string; readonly mayExpire?: boolean }
  /** `length`: of the resulting value, if the reply gave it. */
  | { readonly kind: 'append'; readonly value: string; readonly length?: number }
  /** `result`: the resulting number, if the reply gave it. */
  | { readonly kind: 'increment'; readonly by: number; readonly result?: number }
);

/** A transaction, a snapshot, a backup, or an operation on one key. */
export interface Transaction {
  /** In program order. Under an unknown outcome, a read is a condition without which nothing was written. */
  readonly accesses: readonly Access[];
  /** `failed`: a definite error, so it had no effect. `unknown`: it takes effect at any time after its call, or never. */
  readonly outcome: 'ok' | 'failed' | 'unknown';
  readonly calledAt: number;
  /** Ignored unless the outcome is `ok`. */
  readonly returnedAt: number;
  /** The client, for reports. */
  readonly by?: string;
}

export type Verdict =
  | { readonly kind: 'serializable' }
  /** `undecided`: the search gave up, which is no pass. */
  | {
      readonly kind: 'violation' | 'undecided';
      readonly reason: string;
      /** The transactions that could not be ordered. */
      readonly transactions: readonly Transaction[];
    };

export interface KeyContent {
  readonly value: string;
  readonly mayExpire: boolean;
}

export const NO_CONTENT: KeyContent = { value: '', mayExpire: false };

/** @returns the key's content after the access, or undefined if the access cannot have found `before`. */
export function contentAfter(before: KeyContent, access: Access): KeyContent | undefined {
  switch (access.kind) {
    case 'read':
      return before.value === access.value ? before : undefined;
    case 'exists':
      return (before.value !== '') === access.isPresent ? before : undefined;
    case 'write':
      return { value: access.value, mayExpire: access.mayExpire === true && access.value !== '' };
    case 'append': {
      const value = before.value + access.value;
      return (access.length ?? value.length) === value.length ? { ...before, value } : undefined;
    }
    case 'increment': {
      const sum = Number(before.value) + access.by;
      return Number.isInteger(sum) && (access.result ?? sum) === sum
        ? { ...before, value: `${sum}` }
        : undefined;
    }
  }
}

export function isWriting({ kind }: Access): boolean {
  return kind !== 'read' && kind !== 'exists';
}

/** For example `c1 [read a=1, write b=2] 0.000–4.000`. */
export function describeTransaction({ accesses, outcome, calledAt, returnedAt, by }: Transaction): string {
  const end = outcome === 'ok' ? returnedAt.toFixed(3) : outcome;
  return `${by ?? ''} [${accesses.map(describeAccess).join(', ')}] ${calledAt.toFixed(3)}–${end}`.trimStart();
}

function describeAccess(access: Access): string {
  const head = `${access.kind} ${access.key}`;
  switch (access.kind) {
    case 'read':
      return `${head}=${access.value || 'absent'}`;
    case 'exists':
      return `${head}=${access.isPresent}`;
    case 'write':
      return `${head}=${access.value || 'absent'}${access.mayExpire === true ? ' with expiry' : ''}`;
    case 'append':
      return `${head} ${access.value}${access.length === undefined ? '' : ` → ${access.length}`}`;
    case 'increment':
      return `${head} by ${access.by}${access.result === undefined ? '' : ` → ${access.result}`}`;
  }
}
