/** Tells a permanent refusal of a key from a failure that may pass. */
import { isFailure, KeyProblem } from './findings.ts';

/** A side has refused a request on this key, and will until an operator acts. A cut-over therefore does not wait for the key. */
export class KeyRefused extends KeyProblem {}

export function mayPass(problem: KeyProblem): boolean {
  return isFailure(problem.reason) && !(problem instanceof KeyRefused);
}

/** @param error an error reply of Redis, which starts with its code. */
export function redisProblem(reason: 'source' | 'target', server: string, error: string): KeyProblem {
  const message = `${server} replied with ${error}`;
  return error.startsWith('NOPERM ')
    ? new KeyRefused(reason, `${message}; allow it with ACL SETUSER`)
    : new KeyProblem(reason, message);
}
