/** What the workloads need from a client of any protocol. */
import type { Random } from '../../../src/ports/random.ts';
import type { RecordedTransaction } from '../../support/recorded-transaction.ts';
import type { Program } from '../../support/transaction-program.ts';
import type { Outcome, PipelineMode } from '../history.ts';
import type { Command, Reply } from '../model.ts';

export interface Request {
  readonly key: string;
  readonly command: Command;
}

export interface Client {
  supports(kind: Command['kind']): boolean;
  /** Resolves for every error that a fault can cause. Rejects only for a reply that the protocol does not allow. */
  send(key: string, command: Command): Promise<Outcome>;
  /** Sends all commands in one write, and returns an outcome for each. Only the Redis client can. */
  pipeline?(mode: PipelineMode, requests: readonly Request[]): Promise<Outcome>[];
  /** Runs a program in one of the protocol's forms, and notes the outcome in `record`. Rejects as {@link send} does. */
  transact(program: Program, record: RecordedTransaction, random: Random): Promise<void>;
  close(): Promise<void>;
}

export function ok(reply: Reply): Outcome {
  return { status: 'ok', reply };
}

/** The outcome of an error. A node rejects an increment of text as a bad request, which the model treats as a reply. */
export function errorOutcome({ kind }: Command, error: string, isDefinite: boolean): Outcome {
  if (kind === 'increment' && isDefinite && /not an integer/.test(error)) return ok(false);
  return { status: isDefinite ? 'failed' : 'unknown', error };
}
