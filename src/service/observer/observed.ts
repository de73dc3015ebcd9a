/** Reports the versions that a session's requests read, and the keys that they write, before the caller gets their results. */

import { equalBytes, latin1 } from '../../base/bytes.ts';
import { KvError } from '../../base/errors.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import { accessOf, type Operation } from '../../ops/table.ts';
import type { Placement, Responder } from '../../replication/peer.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type {
  Program,
  Publisher,
  TransactionOutcome,
  TransactionRequest,
} from '../../transactions/request.ts';
import { recordKeptVersion, recordVersion } from '../../version/record.ts';
import { NO_VERSION, type Version } from '../../version/version.ts';
import type { Executed, Execution } from '../execution/executor.ts';
import { contentsOf, type Seen } from './seen.ts';

/** A write by the observed session, which has ended. */
export interface OwnWrite {
  readonly key: string;
  /** `replaced`: the new state does not depend on the old one. `unknown` includes a write that may still happen. */
  readonly effect: 'none' | 'changed' | 'replaced' | 'unknown';
  /** A committed version that includes the write, if one is known. */
  readonly version?: Version;
}

/** Keys are stored keys in Latin-1. */
export interface KeyObserver {
  /** Whether the client may cache the result of a request in flight. */
  readonly wantsReads: boolean;
  /** A write that replaces a key must report a version that includes no later write. */
  readonly wantsOwnVersions: boolean;
  /** The client wants no invalidation for its own writes. */
  readonly isNoLoop: boolean;
  onRead(key: string, version: Version): void;
  /** @param reads undefined if it ran elsewhere. */
  onTransaction(reads: ReadonlyMap<string, Seen> | undefined): void;
  /** @param seen what the client knows of the key afterwards, if anything. */
  onWrite(write: OwnWrite, seen?: Seen): void;
}

/** Raises R or W, so that all observed versions are committed. @param given 0 for the default. */
export function atLeastMajority(
  given: number,
  kind: 'readQuorum' | 'writeQuorum',
  placement: Placement,
): number {
  const replicas = placement.owners(0).length;
  return (given || quorumOf(placement[kind], replicas)) < majority(replicas) ? majority(replicas) : given;
}

/** For a plain read or write. */
export function observedResponder(observer: KeyObserver, ref: KeyRef, responder: Responder): Responder {
  const key = latin1(ref.bytes, ref.start, ref.length);
  return {
    terms: responder.terms,
    onWatermark: responder.onWatermark?.bind(responder),
    knownRecord: (token) => responder.knownRecord?.(token),
    onRead(token, bytes, start, length) {
      observer.onRead(
        key,
        length === 0 ? NO_VERSION : (recordKeptVersion(bytes, start) ?? recordVersion(bytes, start)),
      );
      responder.onRead(token, bytes, start, length);
    },
    onWritten(token, time, node, existed) {
      observer.onWrite({ key, effect: 'replaced', version: { time, node } });
      responder.onWritten(token, time, node, existed);
    },
    onError(token, code, message, isDefinite) {
      if (!isDefinite) observer.onWrite({ key, effect: 'unknown' });
      responder.onError(token, code, message, isDefinite);
    },
    onElapsed: (...args) => responder.onElapsed?.(...args),
  };
}

export async function observedOperation<R>(
  observer: KeyObserver,
  key: string,
  operation: Operation,
  execute: (options: Pick<Execution, 'wantsVersion' | 'onApplied'>) => Promise<Executed<R>>,
): Promise<Executed<R>> {
  const replaces = operation.op === 'set' || operation.op === 'delete';
  let effect: OwnWrite['effect'] = 'unknown';
  const onApplied = (hasChanged: boolean): void => {
    if (hasChanged) effect = replaces ? 'replaced' : 'changed';
    else effect = 'none';
  };
  try {
    const executed = await execute({
      onApplied,
      ...(replaces && observer.wantsOwnVersions && { wantsVersion: true }),
    });
    const { version } = executed;
    if (accessOf(operation) === 'read') observer.onRead(key, version);
    else observer.onWrite({ key, effect, version });
    return executed;
  } catch (error) {
    if (mayHaveHappened(error)) observer.onWrite({ key, effect: 'unknown' });
    throw error;
  }
}

/** The result of a run. Its keys are unknown if it ran on the worker or on another node. */
interface Run<R> {
  readonly result: R;
  readonly reads?: ReadonlyMap<string, Seen>;
  readonly writes?: readonly string[];
}

/** @param request with stored keys. */
export async function observedTransaction<R>(
  observer: KeyObserver,
  request: TransactionRequest<R>,
  transact: (request: TransactionRequest<Run<R>>) => Promise<TransactionOutcome<Run<R>>>,
): Promise<TransactionOutcome<R>> {
  const { wantsReads } = observer;
  const onUnknownWrites = (): void => {
    if (request.isReadOnly === true) return;
    for (const key of request.keyNames ?? request.keys.map((key) => latin1(key)))
      observer.onWrite({ key, effect: 'unknown' });
  };
  const outcome = await transact({
    ...request,
    // The operations of one atomic step share a version. In a shared attempt, an earlier write leaves it unknown.
    returnsVersions: (wantsReads && mayBeAtomicStep(request)) || request.returnsVersions,
    program: request.program && programOfRuns(request.program, wantsReads),
    publisher: request.publisher && publisherOfRuns(request.publisher),
    run(view) {
      if (wantsReads) view.readVersions = new Map();
      const result = request.run(view);
      const reads = new Map<string, Seen>(view.readVersions);
      for (const [key, state] of view.writes)
        if (reads.has(key))
          reads.set(key, (observer.isNoLoop ? contentsOf(state) : undefined) ?? state.version);
      return { result, reads, writes: [...view.writes.keys()] };
    },
  }).catch((error: unknown) => {
    if (mayHaveHappened(error)) onUnknownWrites();
    throw error;
  });
  if (!outcome.isCommitted) return outcome;
  const { result, reads, writes } = outcome.result;
  observer.onTransaction(reads);
  if (writes === undefined) onUnknownWrites();
  else for (const key of writes) observer.onWrite({ key, effect: 'changed' }, reads?.get(key));
  return { isCommitted: true, result };
}

function mayBeAtomicStep({ keys }: Pick<TransactionRequest<unknown>, 'keys'>): boolean {
  return keys.every((key) => equalBytes(key, keys[0]!));
}

function programOfRuns<R>(program: Program<R>, staysHere: boolean): Program<Run<R>> {
  return {
    encode: () => (staysHere ? undefined : program.encode()),
    decodeResult: (bytes) => ({ result: program.decodeResult(bytes) }),
    forWorker() {
      const long = program.forWorker();
      return { ...long, resultOf: (result) => ({ result: long.resultOf(result) }) };
    },
  };
}

function publisherOfRuns<R>(publisher: Publisher<R>): Publisher<Run<R>> {
  return {
    isNext: () => publisher.isNext(),
    publicationOf: ({ result }) => publisher.publicationOf(result),
  };
}

function mayHaveHappened(error: unknown): boolean {
  return error instanceof KvError && !error.definite;
}
