/**
 * A node's identity in its data directory, and the storage guard that is stored with it.
 *
 * The guard is the highest feature level whose formats the directory may hold. A version that does not support that
 * level must not use the directory. Versions that predate feature levels check only that the stored `name` is theirs.
 * So a guarded identity keeps the real name in `node`, and puts an explanation in `name`. That text is not a valid node
 * name, so those versions print it and refuse to start.
 */
import { definite, type KvError } from '../base/errors.ts';
import { type Body, decodeBody, encodeBody, stringField } from '../wire/body.ts';
import * as s from '../wire/schema.ts';
import { BASE_LEVEL, FEATURE_LEVEL_MAX, levelSchema } from './config/feature-level.ts';

/** Stores the identity and the cluster state, as two small values in the node's own storage. */
export interface StateStorage {
  read(name: 'identity' | 'cluster'): Uint8Array | undefined;
  /** The value is fsynced before `done`. Writes take effect in order: if one fails, so do those queued behind it. */
  write(name: 'identity' | 'cluster', value: Uint8Array, done: (error: Error | undefined) => void): void;
}

/** Created once, together with the data directory. */
export interface Identity {
  readonly name: string;
  /** A random id that distinguishes this data directory from any other with the same node name. */
  readonly id: string;
}

/**
 * The identity in storage, or a new one that is durable when this resolves.
 * @throws KvError `STORAGE_FAILED` when the storage is guarded at a level above `featureLevelMax`; `NOT_A_MEMBER` when it belongs to a
 *   node of another name.
 */
export async function loadIdentity(
  storage: StateStorage,
  name: string,
  newId: () => string,
  featureLevelMax = FEATURE_LEVEL_MAX,
): Promise<{ identity: Identity; isNew: boolean }> {
  const level = readGuard(storage);
  if (level > featureLevelMax) {
    const cause = `this data directory is at feature level ${level}, but this version supports only level ${featureLevelMax}`;
    throw definite('STORAGE_FAILED', `${cause}: start the node with a newer version of kvd`);
  }
  const stored = readState(storage, 'identity');
  const storedName = stringField(stored, 'node') ?? stringField(stored, 'name');
  const storedId = stringField(stored, 'id');
  if (storedName !== undefined && storedId !== undefined) {
    if (storedName === name) return { identity: { name, id: storedId }, isNew: false };
    const message = `this data directory belongs to node ${storedName}, not ${name}: use that name or another directory`;
    throw definite('NOT_A_MEMBER', message);
  }
  const identity = { name, id: newId() };
  await storeIdentity(storage, identity, BASE_LEVEL);
  return { identity, isNew: true };
}

/** The level at which the storage is guarded. */
export function readGuard(storage: StateStorage): number {
  return s.parse(levelSchema, readState(storage, 'identity').featureLevel) ?? BASE_LEVEL;
}

/** Stores the identity with a guard at `featureLevel`. At the base level it has the format that every release reads. */
export function storeIdentity(
  storage: StateStorage,
  { name, id }: Identity,
  featureLevel: number,
): Promise<void> {
  if (featureLevel === BASE_LEVEL) return writeState(storage, 'identity', { name, id });
  const refusal = `${name} at feature level ${featureLevel} (this version of kvd is too old for it: upgrade kvd)`;
  return writeState(storage, 'identity', { name: refusal, id, node: name, featureLevel });
}

/** A stored value; empty when there is none. */
export function readState(storage: StateStorage, name: 'identity' | 'cluster'): Body {
  const bytes = storage.read(name);
  return (bytes === undefined ? undefined : decodeBody(bytes)) ?? {};
}

/** Resolves when the value is durable. @throws KvError `STORAGE_FAILED`. */
export function writeState(storage: StateStorage, name: 'identity' | 'cluster', value: Body): Promise<void> {
  return new Promise((resolve, reject) => {
    storage.write(name, encodeBody(value), (error) =>
      error === undefined ? resolve() : reject(failed(error)),
    );
  });
}

function failed(error: Error): KvError {
  return definite('STORAGE_FAILED', `cannot store the cluster state: ${error.message}`, error);
}
