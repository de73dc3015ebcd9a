/** The errors of a connection, which name no request. */
import { definite, KvError, messageOf } from '../../base/errors.ts';
import type { Body } from '../../wire/body.ts';
import { ERROR_BODY } from '../../wire/error-message.ts';
import { parse } from '../../wire/schema.ts';
import { knownCode } from './retry.ts';

/** Parses a node's ERROR frame; undefined if the body is malformed. */
export function parseError(body: Body | undefined): KvError | undefined {
  const error = parse(ERROR_BODY, body);
  if (error === undefined) return undefined;
  const { code, message } = error;
  const known = knownCode(code);
  return new KvError(known, known === code ? message : `${code}: ${message}`, { definite: error.definite });
}

export function noClusterError(node: string): KvError {
  return definite('NOT_A_MEMBER', `${node} is not a member of a cluster yet`);
}

/** Describes a network error. If a host has several addresses, the message is empty and the reason is in `code`. */
export function networkReason(error: Error | undefined): string {
  if (error === undefined) return 'closed by the remote end';
  const message = messageOf(error);
  return message === '' ? String((error as NodeJS.ErrnoException).code ?? error.name) : message;
}
