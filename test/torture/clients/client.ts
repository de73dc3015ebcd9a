/** What the workloads need from a client of any protocol. */
import type { Random } from '../../../src/ports/random.ts';
import type { Ending, SentPipeline } from '../../support/pipelines/sent-pipeline.ts';
import type { RecordedTransaction } from '../../support/recorded-transaction.ts';
import type { Program } from '../../support/transaction-program.ts';
import type { Outcome } from '../history.ts';
import type { Command, Reply } from '../model.ts';

export interface Request {
  readonly key: string;
  readonly command: Command;
}

export interface Client {
  supports(kind: Command['kind']): boolean;
  /** Resolves for every error that a fault can cause. Rejects only for a reply that the protocol does not allow. */
  send(key: string, command: Command): Promise<Outcome>;
  /** Sends all commands in one write, in `fenced` mode, and returns an outcome for each. Only the Redis client can. */
  pipeline?(requests: readonly Request[]): Promise<Outcome>[];
  /** Sends a pipeline in the default mode, and records its replies. Only the Redis client can. Rejects as {@link send} does. */
  sendInOrder?(pipeline: SentPipeline, ending: Ending): Promise<void>;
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
