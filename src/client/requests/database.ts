/**
 * Puts requests into the client's database. The rest of the library builds them with user keys, and the protocol carries
 * stored keys (`base/databases.ts`). A client of database 0 passes keys unchanged, so kvcli can give it stored keys.
 */

import { databaseOf, storedKey, storedLengthProblem } from '../../base/databases.ts';
import type { KvError } from '../../base/errors.ts';
import type { Body } from '../../wire/body.ts';
import {
  BLOCK,
  CHANGE,
  COMMAND,
  DELETE,
  EVAL,
  GET,
  LIST,
  OWNERS,
  PARTS,
  SCAN,
  SET,
  TRANSACT,
} from '../../wire/message-type.ts';
import type { RequestOf } from '../../wire/requests/client-rpc.ts';
import type { LIST_RPC } from '../../wire/requests/list.ts';
import type { Request } from '../transport/request.ts';
import { commandKeyIndexes } from './command-request.ts';
import { OTHER_COMMANDS } from './command-table.ts';
import type { Step } from './transaction-requests.ts';

const NO_PREFIX = new Uint8Array(0);

/** Call once for each request. @returns the error for a key that does not fit the database. */
export function enterDatabase(request: Request, db: number): KvError | undefined {
  switch (request.type) {
    case GET:
    case SET:
    case DELETE:
    case CHANGE:
    case OWNERS:
      return enterKey(request, db);
    case PARTS:
      // Only the first step of a transfer has a key, and that of a restore is a stored key already.
      if (request.pinned !== undefined) return undefined;
      return enterKey(request, request.body!.restore === undefined ? db : 0);
    case TRANSACT:
      return enterBody(request, db, storedTransaction);
    case EVAL:
      // A script sees user keys, and builds others from them. The request's key only routes it.
      request.body = { ...request.body, db };
      if (request.key.length > 0) request.key = storedKey(db, request.key);
      return undefined;
    case COMMAND:
    case BLOCK:
      return enterBody(request, db, storedCommand);
    case SCAN:
      return enterScan(request, db);
    case LIST:
      return enterList(request, db);
    default:
      return undefined;
  }
}

function enterKey(request: Request, db: number): KvError | undefined {
  request.key = storedKey(db, request.key);
  return keyProblem(request.key);
}

function keyProblem(key: Uint8Array): KvError | undefined {
  const db = databaseOf(key);
  if (db === 0) return undefined;
  return storedLengthProblem(db, key.length);
}

type KeyMapper = (key: Uint8Array) => Uint8Array;

function enterBody(
  request: Request,
  db: number,
  storedBody: (body: Body, stored: KeyMapper, db: number) => Body,
): KvError | undefined {
  let problem: KvError | undefined;
  const stored = (given: Uint8Array): Uint8Array => {
    const key = storedKey(db, given);
    problem ??= keyProblem(key);
    return key;
  };
  request.key = storedKey(db, request.key);
  request.body = storedBody(request.body!, stored, db);
  return problem;
}

function storedTransaction(body: Body, stored: KeyMapper, db: number): Body {
  const steps = (list: unknown) =>
    (list as readonly Step[]).map((step) =>
      step.key === undefined ? storedCommand(step, stored, db) : { ...step, key: stored(step.key) },
    );
  if (body.reserve !== undefined)
    return { ...body, reserve: (body.reserve as readonly Uint8Array[]).map(stored) };
  if (body.preview !== undefined) return { ...body, preview: steps(body.preview) };
  return { ...body, conditions: steps(body.conditions), operations: steps(body.operations) };
}

function storedCommand(body: Body, stored: KeyMapper, db: number): Body {
  // Such a command may derive keys from its arguments, as a script does.
  if (OTHER_COMMANDS.has(body.command as string)) return { ...body, db };
  const args = [...(body.args as readonly Uint8Array[])];
  for (const i of commandKeyIndexes(body.command as string, args)) args[i] = stored(args[i]!);
  return { ...body, args };
}

/** Every node that knows LIST has databases. */
function enterList(request: Request, db: number): undefined {
  if (db === 0) return;
  const { prefix = NO_PREFIX, from, to } = request.body as RequestOf<typeof LIST_RPC>;
  const stored = (bound: Uint8Array | undefined) => bound && storedKey(db, bound);
  request.body = { ...request.body, prefix: stored(prefix), from: stored(from), to: stored(to) };
}

function enterScan(request: Request, db: number): undefined {
  const body: Body = request.body!;
  if (body.allDatabases === true) return;
  const prefix = storedKey(db, (body.prefix as Uint8Array | undefined) ?? NO_PREFIX);
  if (db !== 0) request.body = { ...body, prefix };
}
