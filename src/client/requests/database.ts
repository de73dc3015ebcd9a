/**
 * Puts requests into the client's database. The rest of the library builds them with user keys, and the protocol carries
 * stored keys (`base/databases.ts`). A client of database 0 passes keys unchanged, so kvcli can give it stored keys.
 */

import { databaseOf, storedKey, storedLengthProblem } from '../../base/databases.js';
import { definite, type KvError } from '../../base/errors.js';
import type { Body } from '../../wire/body.js';
import { CHANGE, COMMAND, DELETE, GET, OWNERS, SCAN, SET, TRANSACT } from '../../wire/message-type.js';
import { showRequest } from '../transport/errors.js';
import type { Request } from '../transport/request.js';
import { commandKeyIndexes } from './command-request.js';
import type { Step } from './transaction-requests.js';

const NO_PREFIX = new Uint8Array(0);

/** Call once for each request. @returns the error for a key that does not fit the database. */
export function enterDatabase(request: Request, db: number): KvError | undefined {
  switch (request.type) {
    case GET:
    case SET:
    case DELETE:
    case CHANGE:
    case OWNERS:
      request.key = storedKey(db, request.key);
      return noteKey(request, request.key);
    case TRANSACT:
      return enterTransaction(request, db);
    case COMMAND:
      return enterCommand(request, db);
    case SCAN:
      return enterScan(request, db);
    default:
      return undefined;
  }
}

export function noDatabasesError(request: Request, node: string): KvError {
  const cause = 'this node runs a release that has only database 0; upgrade all nodes';
  return definite('BAD_REQUEST', `${cause} [${showRequest(request)} at ${node}]`);
}

function noteKey(request: Request, key: Uint8Array): KvError | undefined {
  const db = databaseOf(key);
  if (db === 0) return undefined;
  request.needsDatabases = true;
  return storedLengthProblem(db, key.length);
}

function enterTransaction(request: Request, db: number): KvError | undefined {
  let problem: KvError | undefined;
  const stored = (given: Uint8Array): Uint8Array => {
    const key = storedKey(db, given);
    problem ??= noteKey(request, key);
    return key;
  };
  const steps = (list: unknown) =>
    (list as readonly Step[]).map((step) => ({ ...step, key: stored(step.key) }));
  const body: Body = request.body!;
  request.key = storedKey(db, request.key);
  request.body =
    body.reserve === undefined
      ? { ...body, conditions: steps(body.conditions), operations: steps(body.operations) }
      : { ...body, reserve: (body.reserve as readonly Uint8Array[]).map(stored) };
  return problem;
}

function enterCommand(request: Request, db: number): KvError | undefined {
  let problem: KvError | undefined;
  const body: Body = request.body!;
  const args = [...(body.args as readonly Uint8Array[])];
  for (const i of commandKeyIndexes(body.command as string, args)) {
    args[i] = storedKey(db, args[i]!);
    problem ??= noteKey(request, args[i]);
  }
  request.key = storedKey(db, request.key);
  request.body = { ...body, args };
  return problem;
}

function enterScan(request: Request, db: number): undefined {
  const body: Body = request.body!;
  if (body.allDatabases === true) return;
  const prefix = storedKey(db, (body.prefix as Uint8Array | undefined) ?? NO_PREFIX);
  request.needsDatabases = databaseOf(prefix) !== 0;
  if (db !== 0) request.body = { ...body, prefix };
}
