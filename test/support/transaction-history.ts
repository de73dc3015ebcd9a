/** The input and the result of the strict-serializability check, and the effect of an access on a key. */

/** The earliest and the latest time at which a value expires. */
export interface ExpiryWindow {
  readonly from: number;
  readonly to: number;
}

/** One step of a transaction on one key. The value '' stands for an absent key. */
export type Access = { readonly key: string } & (
  | { readonly kind: 'read'; readonly value: string }
  | { readonly kind: 'exists'; readonly isPresent: boolean }
  /** `mayExpire`: the key may become absent by itself, until the next write: within `window`, or else at any time. */
  | {
      readonly kind: 'write';
      readonly value: string;
      readonly mayExpire?: boolean;
      readonly ttlMs?: number;
      readonly window?: ExpiryWindow;
    }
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
  /**
   * The transactions of one sequence take effect in the history's order, each only after all earlier ones that did not fail. An
   * indeterminate one whose condition does not hold counts as having taken effect. Their calls and returns must be in that order too.
   */
  readonly sequence?: number;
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
  readonly window?: ExpiryWindow | undefined;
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
      return {
        value: access.value,
        mayExpire: access.mayExpire === true && access.value !== '',
        window: access.window,
      };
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

/**
 * For a run without clock skew: each TTL starts between the call and the return of its write.
 * @param slackMs how far the nodes' clocks can differ from the history's. They round to milliseconds.
 */
export function withExpiryWindows<T extends Transaction>(history: readonly T[], slackMs = 1): T[] {
  return history.map((transaction) => {
    const { calledAt, outcome, returnedAt } = transaction;
    const accesses = transaction.accesses.map((access): Access => {
      if (access.kind !== 'write' || access.ttlMs === undefined) return access;
      const to = outcome === 'ok' ? returnedAt + access.ttlMs + slackMs : Infinity;
      return { ...access, window: { from: calledAt + access.ttlMs - slackMs, to } };
    });
    return { ...transaction, accesses };
  });
}

/** @param ttlMs 0 for none. */
export function writeOf(key: string, value: string, ttlMs = 0): Access {
  return { kind: 'write', key, value, mayExpire: ttlMs > 0, ...(ttlMs > 0 && { ttlMs }) };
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
      return `${head}=${access.value || 'absent'}${access.mayExpire === true ? ` for ${access.ttlMs ?? 'some'} ms` : ''}`;
    case 'append':
      return `${head} ${access.value}${access.length === undefined ? '' : ` → ${access.length}`}`;
    case 'increment':
      return `${head} by ${access.by}${access.result === undefined ? '' : ` → ${access.result}`}`;
  }
}
