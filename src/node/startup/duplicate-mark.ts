/**
 * The durable record that this data directory lost its identity to another process. Without it, a supervisor would
 * restart the loser until it found the winner stopped, and it would then take the winner's place.
 */
import { definite } from '../../base/errors.ts';
import type { EngineReader } from '../../ports/storage-engine.ts';
import { DUPLICATE_KEY } from '../../storage/keyspace.ts';
import type { Storage } from '../../storage/storage.ts';
import { decodeBody, encodeBody, stringField } from '../../wire/body.ts';

const ADVICE =
  'to run copies as a separate cluster, use --fork-cluster NAME; ' +
  'to use this directory instead, stop the other node and start this one once with --reclaim-identity';

/** Why a node stops after it has found the process at `address`. */
export function duplicateProblem(name: string, address: string): string {
  return `${name} is already running at ${address}, and this is a copy of its data directory: ${ADVICE}`;
}

/** Resolves when the mark is durable. @param address where the winner runs. */
export function markDuplicate({ generation }: Storage, clusterId: string, address: string): Promise<void> {
  return generation.putDurable(DUPLICATE_KEY, encodeBody({ clusterId, address }));
}

export function clearDuplicateMark({ engine, generation }: Storage): void {
  if (!generation.hasEnded && engine.getSync(DUPLICATE_KEY) !== undefined) generation.delete(DUPLICATE_KEY);
}

/** @throws KvError `NOT_A_MEMBER` if the data directory has the mark. It does not apply in a fork, which has another id. */
export function requireUnmarked(engine: EngineReader, clusterId: string, name: string): void {
  const stored = engine.getSync(DUPLICATE_KEY);
  const mark = (stored && decodeBody(stored)) ?? {};
  if (mark.clusterId !== clusterId) return;
  const address = stringField(mark, 'address');
  const cause = `an earlier start found ${name} already running at ${address}, so this is a copy of its data directory`;
  throw definite('NOT_A_MEMBER', `${cause}: ${ADVICE}`);
}
