/** How a node runs the program of a forwarded transaction. Only the layers above know the encoding. */
import type { TransactionOutcome, TransactionRequest } from './request.ts';

/** A transaction with a larger program or result runs on its own node. */
export const PROGRAM_BYTES_MAX = 256 * 1024;

/** All of a forwarded request but its function. The keys are stored keys. */
export type Envelope = Omit<TransactionRequest<Uint8Array>, 'run' | 'program' | 'publisher'>;

/**
 * Runs `{ ...envelope, run }` for the program's caller, where `run` returns the encoded result.
 * @throws KvError. After a definite one, the sender runs the transaction itself.
 */
export type ProgramHost = (
  program: Uint8Array,
  envelope: Envelope,
) => Promise<TransactionOutcome<Uint8Array>>;
