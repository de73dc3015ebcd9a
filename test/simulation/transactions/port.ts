/** How a simulated client runs a transaction, whatever its protocol. */
import type { Answer } from '../../support/frame-client.ts';
import { type Access, writeOf } from '../../support/transaction-history.ts';
import type { RecordedTransaction } from '../checkers/transactions.ts';

export type Step = { readonly key: string } & (
  | { readonly kind: 'get' | 'delete' }
  | { readonly kind: 'set'; readonly value: string; readonly ttlMs: number }
  | { readonly kind: 'append'; readonly value: string }
  | { readonly kind: 'increment'; readonly by: number }
);

export type Failure = Extract<Answer, { kind: 'error' }>;

/** What the transaction read and wrote, or the error. */
export type Outcome = readonly Access[] | Failure;

/** One way to run steps atomically, such as MULTI or a script. */
export interface Method {
  readonly name: string;
  run(steps: readonly Step[]): Promise<Outcome>;
}

export interface TransactionPort {
  /** For the transcript: the node or library that it talks to. */
  readonly where: string;
  /** Empty if it can only run single steps. */
  readonly methods: readonly Method[];
  /** Runs one step as an ordinary request. */
  runAlone(step: Step): Promise<Outcome>;
  /** MGET, if the protocol has it. */
  getMany?(keys: readonly string[]): Promise<Outcome>;
  close(): Promise<void>;
}

export function isFailure(outcome: Outcome): outcome is Failure {
  return 'code' in outcome;
}

/** The history's entry for these steps. */
export function recordOf(
  steps: readonly Step[],
  outcome: Outcome,
  call: Pick<RecordedTransaction, 'isAtomic' | 'calledAt' | 'returnedAt' | 'by'>,
): RecordedTransaction {
  const attempted = steps.flatMap(writesOf);
  if (!isFailure(outcome)) return { ...call, attempted, outcome: 'ok', accesses: outcome };
  return { ...call, attempted, outcome: outcome.definite ? 'failed' : 'unknown', accesses: attempted };
}

/** The writes of a step, without any result. */
export function writesOf(step: Step): Access[] {
  const { key } = step;
  switch (step.kind) {
    case 'get':
      return [];
    case 'delete':
      return [{ kind: 'write', key, value: '' }];
    case 'set':
      return [writeOf(key, step.value, step.ttlMs)];
    case 'append':
    case 'increment':
      return [step];
  }
}
