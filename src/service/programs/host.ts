/** Runs the programs of other nodes. Apart from its writes and messages, all effects of a program are left to its sender. */

import { definite, FatalError, KvError, messageOf } from '../../base/errors.ts';
import type { Consumer } from '../../scheduling/memory/account.ts';
import { PROGRAM_BYTES_MAX, type ProgramHost } from '../../transactions/program.ts';
import type { Publication, Publisher } from '../../transactions/request.ts';
import type { TransactionView } from '../../transactions/view.ts';
import { decodeBody } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import { Grants } from '../access/grants.ts';
import type { Caller, ForwardedRun } from '../access/principal.ts';
import type { Service } from '../service.ts';
import { encodeWithinLimit, PROGRAM, PROGRAM_RESULT, type ProgramKind } from './encoding.ts';

type Run<Result> = (view: TransactionView) => Result;

/** Turns the input of one kind of program into its function. */
export interface Loader<Context = unknown> {
  readonly name: string;
  /** On the worker it must be synchronous. */
  load(input: unknown, context: Context): Run<unknown> | Promise<Run<unknown>>;
}

/** Only an account with a consumer waits while the node's memory budget is full. */
const SENDER: Consumer = { remote: '(peer)', isCaughtUp: true, measureSent: () => 0, disconnect() {} };
const NO_RESULT = new Uint8Array(0);

/** @param load throws to refuse the program. */
export function loaderOf<Input, Result, Context = unknown>(
  kind: ProgramKind<Input, Result>,
  load: (input: Input, context: Context) => Run<Result> | Promise<Run<Result>>,
): Loader<Context> {
  return {
    name: kind.name,
    load(wire, context) {
      const input = s.parse(kind.input, wire);
      if (input === undefined) throw malformedProgram();
      const encoding =
        (run: Run<Result>): Run<unknown> =>
        (view) =>
          kind.result.write(run(view));
      const loaded = load(input, context);
      return loaded instanceof Promise ? loaded.then(encoding) : encoding(loaded);
    },
  };
}

export function programHost(service: Service, loaders: readonly Loader<Caller>[]): ProgramHost {
  return async (bytes, envelope) => {
    const program = bytes.length <= PROGRAM_BYTES_MAX ? s.parse(PROGRAM, decodeBody(bytes)) : undefined;
    const loader = loaders.find(({ name }) => name === program?.kind);
    if (program === undefined || loader === undefined) throw malformedProgram();
    const forwarded: ForwardedRun = { needsSender: false, messages: [] };
    const principal = { name: program.user, grants: new Grants(program.rules) };
    const caller = { principal, origin: program.origin, address: SENDER.remote, forwarded };
    const store = service.open(caller);
    store.terms = store.terms.with({ account: service.memory.open({ consumer: SENDER }) });
    store.account.addRunning(bytes.length);
    try {
      const loaded = await (async () => loader.load(program.input, caller))().catch(refuse);
      const run = (view: TransactionView): Uint8Array => {
        forwarded.messages = [];
        const result = view.inDatabase(program.database, () => resultOf(loaded, view));
        // A run that writes nothing gets no offer, so its sender could run it again, and publish a second time.
        const mayPublish = envelope.sender?.mayPublish === true && view.writes.size > 0;
        if (forwarded.needsSender || (forwarded.messages.length > 0 && !mayPublish && !view.isVoid))
          throw definite('PERMISSION_DENIED', 'only its sender may run the program');
        return view.isVoid ? NO_RESULT : encodeResult(result, view);
      };
      const publisher: Publisher<Uint8Array> = {
        isNext: () => true,
        publicationOf() {
          const { messages, precedesWrites = false } = forwarded;
          if (messages.length === 0) return undefined;
          const send: Publication = (id) => service.messageSink.publishAll(messages, id);
          return Object.assign(send, { precedesWrites });
        },
      };
      return await store.transact({ ...envelope, run, publisher });
    } finally {
      store.account.close();
    }
  };
}

export function malformedProgram(): KvError {
  return definite('BAD_REQUEST', 'malformed program');
}

function resultOf(run: Run<unknown>, view: TransactionView): s.Infer<typeof PROGRAM_RESULT> {
  const savepoint = view.savepoint();
  try {
    return { value: run(view) };
  } catch (error) {
    if (!(error instanceof KvError) || view.hasExceededLimit) refuse(error);
    view.rollBack(savepoint);
    return { error: [error.code, error.message] };
  }
}

function encodeResult(result: s.Infer<typeof PROGRAM_RESULT>, view: TransactionView): Uint8Array {
  const bytes = encodeWithinLimit(PROGRAM_RESULT.write(result));
  if (bytes === undefined) throw definite('TOO_LARGE', 'the result is too large to forward');
  view.keep(bytes.length);
  return bytes;
}

/** A bug recurs in the sender's own run, inside the fault boundary of the client's connection. */
function refuse(error: unknown): never {
  if (error instanceof KvError || error instanceof FatalError) throw error;
  throw definite('INTERNAL', messageOf(error), error);
}
