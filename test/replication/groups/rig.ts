/** Groups and single requests on the sessions of a virtual cluster, written as `SET key value [expiry]`, `GET key` and `DEL key`. */
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import type { KvError } from '../../../src/base/errors.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { hashedKey, type KeyRef } from '../../../src/ring/key-ref.ts';
import type { Responder, ServiceSession } from '../../../src/service/session.ts';
import { isAbsent, recordValue } from '../../../src/version/record.ts';
import type { Cluster } from '../../support/cluster.ts';
import { sessionAt } from '../../support/watch-recorder.ts';

const hasher = await loadKeyHasher();

export function keyOf(name: string): KeyRef {
  return hashedKey(hasher, latin1Bytes(name));
}

/** A SET shows as `OK`, a DEL as `1` or `0`, an absent key as `nil`, and an error as `failed` or `unknown`. */
function responderOf(
  { terms }: ServiceSession,
  isDelete: boolean,
  onResult: (text: string) => void,
): Responder {
  return {
    terms,
    onRead: (_token, bytes, start, length) =>
      onResult(isAbsent(bytes, start, length) ? 'nil' : latin1(recordValue(bytes, start, length))),
    onWritten: (_token, _time, _node, existed) => onResult(isDelete ? String(Number(existed)) : 'OK'),
    onError: (_token, _code, _message, isDefinite) => onResult(isDefinite ? 'failed' : 'unknown'),
  };
}

/** Starts one group. Resolves with the results of the prefix that it has taken. */
export function startGroup(session: ServiceSession, lines: readonly string[]): Promise<string[]> {
  const group = session.newGroup();
  const results: string[] = [];
  for (const line of lines) {
    const [name, key, value = '', expiryMs = '0'] = line.split(' ');
    const responder = responderOf(session, name === 'DEL', (text) => results.push(text));
    const isAdded =
      name === 'SET'
        ? group.put(keyOf(key!), latin1Bytes(value), 0, value.length, Number(expiryMs), responder)
        : group[name === 'GET' ? 'get' : 'delete'](keyOf(key!), responder);
    if (!isAdded) break;
  }
  if (group.size === 0) return Promise.resolve([]);
  return new Promise((resolve, reject) =>
    group.run((taken) =>
      taken === results.length ? resolve(results) : reject(new Error(`${taken} taken, ${results}`)),
    ),
  );
}

export function runGroup(cluster: Cluster, node: string, ...lines: string[]): Promise<string[]> {
  return cluster.until(startGroup(sessionAt(cluster, node), lines));
}

/** Starts one request of its own. `INCR key` is known too. */
export function startAlone(session: ServiceSession, line: string): Promise<string> {
  const [name, key, value = ''] = line.split(' ');
  if (name === 'INCR')
    return session.execute(latin1Bytes(key!), { op: 'increment', by: '1' }).then(
      ({ result }) => String(result.value),
      ({ definite }: KvError) => (definite ? 'failed' : 'unknown'),
    );
  return new Promise((resolve) => {
    const responder = responderOf(session, name === 'DEL', resolve);
    if (name === 'GET') session.get(keyOf(key!), 0, 0, responder, 0);
    else if (name === 'DEL') session.delete(keyOf(key!), 0, 0, responder, 0);
    else session.put(keyOf(key!), latin1Bytes(value), 0, value.length, 0, 0, 0, responder, 0);
  });
}

export async function runAlone(cluster: Cluster, node: string, ...lines: string[]): Promise<string[]> {
  const results: string[] = [];
  for (const line of lines) results.push(await cluster.until(startAlone(sessionAt(cluster, node), line)));
  return results;
}

/** The keys that groups hold, and the groups that are open, on all running nodes. */
export function leftovers(cluster: Cluster): number {
  const gauges = cluster.names.map((name) => cluster.gauges(name));
  return gauges.reduce((sum, each) => sum + (each?.heldKeys ?? 0) + (each?.heldGroups ?? 0), 0);
}
