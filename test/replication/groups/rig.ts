/**
 * Groups and single requests on the sessions of a virtual cluster, written as `SET key value [expiry]`, `GET key`, `DEL key`, or as one of the
 * {@link OPERATIONS}.
 */
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import type { KvError } from '../../../src/base/errors.ts';
import type { Operation } from '../../../src/ops/table.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { hashedKey, type KeyRef } from '../../../src/ring/key-ref.ts';
import type { Executed } from '../../../src/service/execution/executor.ts';
import type { Responder, ServiceSession } from '../../../src/service/session.ts';
import { isAbsent, recordValue } from '../../../src/version/record.ts';
import type { Cluster } from '../../support/cluster.ts';
import { sessionAt } from '../../support/watch-recorder.ts';

const hasher = await loadKeyHasher();

export function keyOf(name: string): KeyRef {
  return hashedKey(hasher, latin1Bytes(name));
}

const onCollection =
  (op: 'readCollection' | 'changeCollection', command: string) =>
  (args: string[]): Operation => ({
    op,
    command,
    args: args.map((arg) => latin1Bytes(arg)),
    protocol: 2,
    bytesMax: 2 ** 24,
    seed: 1,
  });

/** They get the words behind the key. */
const OPERATIONS: Record<string, (args: string[]) => Operation> = {
  INCR: () => ({ op: 'increment', by: '1' }),
  APPEND: ([value]) => ({ op: 'append', value: latin1Bytes(value!) }),
  SETNX: ([value]) => ({ op: 'set', value: latin1Bytes(value!), if: 'absent' }),
  PEXPIREAT: ([expiry]) => ({ op: 'expire', expiry: Number(expiry) }),
  PEXPIRETIME: () => ({ op: 'describe' }),
  RPUSH: onCollection('changeCollection', 'rpush'),
  LPOP: onCollection('changeCollection', 'lpop'),
  LRANGE: onCollection('readCollection', 'lrange'),
  HSET: onCollection('changeCollection', 'hset'),
  HGET: onCollection('readCollection', 'hget'),
  HPEXPIREAT: onCollection('changeCollection', 'hpexpireat'),
};

/** An error that the key's value causes shows as its code. */
function textOf(executing: Promise<Executed>): Promise<string> {
  return executing.then(
    ({ result: { reply, value, done, expiry, length } }) =>
      reply instanceof Uint8Array
        ? latin1(reply).replaceAll('\r\n', ' ').trim()
        : String(value ?? done ?? expiry ?? length),
    ({ code, definite }: KvError) => (!definite ? 'unknown' : code.startsWith('QUORUM') ? 'failed' : code),
  );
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
  const results: (string | Promise<string>)[] = [];
  for (const [i, line] of lines.entries()) {
    const [name, key, ...args] = line.split(' ');
    const [value = '', expiryMs = '0'] = args;
    const responder = responderOf(session, name === 'DEL', (text) => {
      results[i] = text;
    });
    if (name! in OPERATIONS) {
      const executing = group.execute(keyOf(key!), OPERATIONS[name!]!(args), session.context());
      if (executing !== undefined) results[i] = textOf(executing);
    } else if (name !== 'SET') group[name === 'GET' ? 'get' : 'delete'](keyOf(key!), responder);
    else group.put(keyOf(key!), latin1Bytes(value), 0, value.length, Number(expiryMs), responder);
    if (group.size === i) break;
  }
  if (group.size === 0) return Promise.resolve([]);
  return new Promise((resolve, reject) =>
    group.run((taken) => {
      const prefix = Array.from({ length: taken }, (_, i) => results[i]);
      if (prefix.includes(undefined) || results.slice(taken).some((result) => typeof result === 'string'))
        reject(new Error(`${taken} taken, ${results}`));
      else resolve(Promise.all(prefix as typeof results));
    }),
  );
}

/** Runs all lines in order, as a pipeline does: the one behind each prefix runs alone. */
export async function startAll(session: ServiceSession, lines: readonly string[]): Promise<string[]> {
  const results: string[] = [];
  while (results.length < lines.length) {
    results.push(...(await startGroup(session, lines.slice(results.length))));
    if (results.length < lines.length) results.push(await startAlone(session, lines[results.length]!));
  }
  return results;
}

export function runGroup(cluster: Cluster, node: string, ...lines: string[]): Promise<string[]> {
  return cluster.until(startGroup(sessionAt(cluster, node), lines));
}

/** Starts one request of its own. */
export function startAlone(session: ServiceSession, line: string): Promise<string> {
  const [name, key, ...args] = line.split(' ');
  const [value = '', expiryMs = '0'] = args;
  if (name! in OPERATIONS) return textOf(session.execute(latin1Bytes(key!), OPERATIONS[name!]!(args)));
  return new Promise((resolve) => {
    const responder = responderOf(session, name === 'DEL', resolve);
    if (name === 'GET') session.get(keyOf(key!), 0, 0, responder, 0);
    else if (name === 'DEL') session.delete(keyOf(key!), 0, 0, responder, 0);
    else session.put(keyOf(key!), latin1Bytes(value), 0, value.length, Number(expiryMs), 0, 0, responder, 0);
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
