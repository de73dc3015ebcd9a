/** What the programs of all protocols have in common (`wire/PEERS.md`), and the sender's side of them. */

import { DATABASE_COUNT } from '../../base/databases.ts';
import { definite, type ErrorCode, indefinite, type KvError } from '../../base/errors.ts';
import { FROM_FRAME, FROM_HTTP, type Origin } from '../../base/origin.ts';
import { encodedBytesMax } from '../../ops/sequence.ts';
import { PROGRAM_BYTES_MAX } from '../../transactions/program.ts';
import type { Program, WorkerProgram } from '../../transactions/request.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import { type KeyAccess, READ, READ_WRITE } from '../access/key-access.ts';
import type { NodeSettings } from '../program-node.ts';
import type { ServiceSession } from '../session.ts';

export interface ProgramKind<Input, Result> {
  readonly name: string;
  readonly input: s.Schema<Input>;
  readonly result: s.Schema<Result>;
}

/** A value whose estimated size is larger is not even encoded. The estimate can be several times too high. */
const ESTIMATED_BYTES_MAX = 8 * PROGRAM_BYTES_MAX;

export const DATABASE = s.integer(0, DATABASE_COUNT - 1);
export const RESP_VERSION = s.integer(2, 3) as s.Schema<2 | 3>;

/** It has the user's rules, because the host's copy of the users may be older than the sender's. */
export const PROGRAM = s.map({
  kind: s.string,
  input: s.opaque,
  origin: s.integer(FROM_FRAME, FROM_HTTP) as s.Schema<Origin>,
  database: DATABASE,
  user: s.string,
  rules: s.map({
    commands: s.array(s.string),
    keys: s.array(s.map({ pattern: s.string, access: s.integer(READ, READ_WRITE) as s.Schema<KeyAccess> })),
    channels: s.array(s.string),
  }),
});

export const PROGRAM_RESULT = s.map({
  value: s.opaque,
  error: s.optional(s.tuple(s.string as s.Schema<ErrorCode>, s.string)),
});

/** The input of a {@link WorkerProgram}. */
export interface WorkerInput extends s.Infer<typeof PROGRAM> {
  readonly address: string;
  readonly settings: NodeSettings;
}

/** @param inputOf called only if the transaction is to be forwarded, or is long. It returns undefined to prevent forwarding. */
export function programOf<Input, Result>(
  session: ServiceSession,
  kind: ProgramKind<Input, Result>,
  inputOf: () => Input | undefined,
  database: number,
): Program<Result> {
  const { access, origin } = session;
  return {
    forWorker: () => workerProgramOf(session, database, kind, inputOf()!),
    encode() {
      const { name: user, grants } = access.principal;
      const input = inputOf();
      if (grants === undefined || input === undefined) return undefined;
      const caller = { origin, database, user, rules: grants.rules };
      return encodeWithinLimit(PROGRAM.write({ kind: kind.name, input: kind.input.write(input), ...caller }));
    },
    decodeResult(bytes) {
      const { value, error } = s.parse(PROGRAM_RESULT, decodeBody(bytes)) ?? {};
      if (error !== undefined) throw definite(...error);
      const result = s.parse(kind.result, value);
      if (result === undefined) throw malformedResult();
      return result;
    },
  };
}

export function workerProgramOf<Input, Result>(
  { access, origin, programNode }: ServiceSession,
  database: number,
  kind: ProgramKind<Input, Result>,
  input: Input,
): WorkerProgram<Result> {
  const { name: user, grants } = access.principal;
  if (grants === undefined) throw access.loginProblem();
  const caller = { origin, database, user, rules: grants.rules, address: access.address };
  const whole: WorkerInput = {
    kind: kind.name,
    input: kind.input.write(input),
    settings: programNode.settings(),
    ...caller,
  };
  return {
    input: whole,
    user,
    isScript: false,
    answer: programNode.answer,
    resultOf(wire) {
      const result = s.parse(kind.result, wire);
      if (result === undefined) throw malformedResult();
      return result;
    },
  };
}

export function malformedResult(): KvError {
  return indefinite('INTERNAL', 'the result of a forwarded transaction is malformed');
}

/** Undefined if the program or result is too large to forward. */
export function encodeWithinLimit(wire: unknown): Uint8Array | undefined {
  if (encodedBytesMax(wire) > ESTIMATED_BYTES_MAX) return undefined;
  const bytes = encodeBody(wire);
  return bytes.length <= PROGRAM_BYTES_MAX ? bytes : undefined;
}
