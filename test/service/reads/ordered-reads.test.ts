/** The order of a connection's reads, on a store that chooses the instant and the delay of each quorum read. */

import assert from 'node:assert/strict';
import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import type { Step } from '../../../src/replication/coordinator/witness.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { NODE_TERMS } from '../../../src/scheduling/request-terms.ts';
import { OrderedReads } from '../../../src/service/reads/ordered-reads.ts';
import type { Budgets } from '../../../src/service/reads/shared-read.ts';
import { PromiseResponder, type Responder } from '../../../src/service/session.ts';
import { encodeRecord, recordTime } from '../../../src/version/record.ts';
import { fc } from '../../support/fast-check.ts';

/** A version's time, or the watermark of a key without a record. */
type Result = number | { readonly watermark: number | undefined } | 'BUSY' | 'QUORUM_TIMEOUT';

interface Started {
  readonly name: string;
  reply(result: Result, step?: Step): void;
}

const faults = { run: (work: () => void) => work(), onFault: assert.ifError };

class Connection {
  readonly started: Started[] = [];
  /** A version's time, 0 for no record, or an error. */
  readonly answers: (number | string)[] = [];
  count = 0;
  readonly #reads = new OrderedReads(
    { r: 0, faults, get: (key, _r, _timeoutMs, responder) => this.#get(latin1(key.key()), responder) },
    {} as Budgets,
  );

  add(name: string): void {
    const i = this.count++;
    const key = new KeyRef();
    key.set(latin1Bytes(name), 0, name.length, 0, 0);
    const answer = (result: number | string): void => {
      assert.equal(this.answers[i], undefined, 'a read has one answer');
      this.answers[i] = result;
    };
    const reader = new PromiseResponder(NODE_TERMS, ({ code }) => answer(code));
    reader.onRead = (_token, bytes, start, length) => answer(length === 0 ? 0 : recordTime(bytes, start));
    this.#reads.add(key, reader);
  }

  #get(name: string, responder: Responder): void {
    const reply: Started['reply'] = (result, step) => {
      if (typeof result === 'string') return responder.onError(0, result, '', true);
      responder.witness!.step = step;
      if (typeof result === 'object') {
        if (result.watermark !== undefined) responder.onWatermark?.(result.watermark);
        return responder.onRead(0, new Uint8Array(0), 0, 0);
      }
      const value = Buffer.from(name);
      const record = encodeRecord({ time: result, node: 1, tombstone: false, expiryMs: 0, value }, 0);
      responder.onRead(0, record, 0, record.length);
      record.fill(0);
    };
    this.started.push({ name, reply });
  }
}

const PEERS = [{}, {}];

/**
 * Answers all started reads in each round.
 * @param keys one letter for each read.
 * @param peerOf the peer that confirms a key in a round, if any. Rounds count from 1.
 */
async function run(
  keys: Iterable<string>,
  resultOf: (key: string, round: number) => Result,
  peerOf: (key: string, round: number) => number | undefined = () => undefined,
) {
  const connection = new Connection();
  for (const name of keys) connection.add(name);
  const rounds: string[] = [];
  for (let round = 1; ; round++) {
    await Promise.resolve();
    const reads = connection.started.splice(0);
    if (reads.length === 0) return `${rounds.join(' ')}: ${connection.answers.join(' ')}`;
    rounds.push(reads.map(({ name }) => name).join(''));
    for (const { name, reply } of reads) {
      const peer = PEERS[peerOf(name, round) ?? -1];
      reply(resultOf(name, round), peer && { peer, number: round });
    }
  }
}

const constant = (value: number) => () => value;
const byRound = (_key: string, round: number) => round;

t.test('the reads that one peer confirms need no second pass', async (t) => {
  t.equal(await run('abcd', byRound, constant(0)), 'abcd: 1 1 1 1');
  t.equal(await run('abcd', byRound, (key, round) => +(key === 'c' && round === 1)), 'abcd cd: 1 1 2 2');
});

t.test('a pass answers the unchanged keys and the first that has changed', async (t) => {
  t.equal(await run('a', constant(7)), 'a: 7');
  t.equal(await run('abcd', constant(7)), 'abcd bcd: 7 7 7 7');
  t.equal(await run('abcde', (key, round) => (key === 'c' ? round : 7)), 'abcde bcde de: 7 7 2 7 7');
});

t.test('consecutive reads of a key share a quorum read that has not started', async (t) => {
  t.equal(await run('aaaabba', byRound), 'aaba aba ba a: 1 2 2 2 3 3 4');
});

t.test('keys that keep changing cost a few reads each', async (t) => {
  const keys = Array.from({ length: 128 }, (_, i) => String.fromCharCode(0x80 + i));
  const [rounds, answers] = (await run(keys, byRound)).split(': ');
  t.equal(answers, keys.map((_, i) => i + 1).join(' '));
  t.ok(rounds!.replaceAll(' ', '').length <= 7 * keys.length);
});

t.test('two reads of an absent key agree only under one watermark', async (t) => {
  t.equal(await run('abc', () => ({ watermark: 5 })), 'abc bc: 0 0 0');
  t.equal(await run('abc', (_key, round) => ({ watermark: round })), 'abc bc c: 0 0 0');
  t.equal(await run('abc', () => ({ watermark: undefined })), 'abc bc c: 0 0 0');
});

t.test('an error fails one read, and BUSY only a read that ran alone', async (t) => {
  t.equal(await run('abc', (key) => (key === 'b' ? 'QUORUM_TIMEOUT' : 7)), 'abc c: 7 QUORUM_TIMEOUT 7');
  t.matchStrict(await run('abc', (_key, round) => (round === 1 ? 'BUSY' : 7)), /: 7 7 7$/);
  t.matchStrict(await run('abc', () => 'BUSY'), /: BUSY BUSY BUSY$/);
});

/** The keys' versions over time. An even version is a delete, whose tombstone is collected at once. */
class History {
  readonly states = [[1, 1, 2]];

  get now(): number {
    return this.states.length - 1;
  }

  write(key: number): void {
    this.states.push(this.states.at(-1)!.map((version, i) => version + Number(i === key)));
  }

  resultOf(name: string): Result {
    const version = this.states.at(-1)![Number(name)]!;
    return version % 2 === 1 ? version : { watermark: version };
  }

  /** The first instant from this one at which a read of the key has this answer. */
  find(from: number, key: number, answer: number): number {
    return this.states.findIndex((state, at) => at >= from && (state[key]! % 2) * state[key]! === answer);
  }
}

t.test('under any schedule, the answers have instants in the order of the reads', async (t) => {
  const actions = ['add', 'add', 'write', 'read', 'compare', 'deliver', 'deliver', 'refuse', 'turn'] as const;
  const schedule = fc.array(fc.tuple(fc.constantFrom(...actions), fc.nat(11)), {
    maxLength: 150,
    size: 'max',
  });
  const property = fc.asyncProperty(schedule, async (steps) => {
    const [connection, history] = [new Connection(), new History()];
    const added: { key: number; at: number }[] = [];
    const replies: (() => void)[] = [];
    let stepNumber = 0;
    const read = (index: number, count: number, step?: Step): void => {
      for (const { name, reply } of connection.started.splice(index, count)) {
        const result = history.resultOf(name);
        replies.push(() => reply(result, step));
      }
    };
    const { started } = connection;
    for (const [action, n] of steps) {
      if (action === 'add') {
        added.push({ key: n % 3, at: history.now });
        connection.add(String(n % 3));
      } else if (action === 'write') history.write(n % 3);
      else if (action === 'read') read(n % started.length, 1);
      else if (action === 'compare') read(n % 2, n, { peer: PEERS[+(n > 8)]!, number: ++stepNumber });
      else if (action === 'deliver') replies.splice(n % replies.length, 1)[0]?.();
      else if (action === 'refuse') started.splice(n, 1)[0]?.reply('BUSY');
      else await Promise.resolve();
    }
    do {
      read(0, started.length);
      for (const reply of replies.splice(0)) reply();
      await Promise.resolve();
    } while (started.length > 0);
    let instant = 0;
    for (const [i, { key, at }] of added.entries()) {
      const answer = connection.answers[i];
      assert.notEqual(answer, undefined, `read ${i} has an answer`);
      if (typeof answer === 'number') instant = history.find(Math.max(instant, at), key, answer);
      assert.ok(instant >= 0, `read ${i} follows those before it`);
    }
  });
  await t.resolves(fc.assert(property, { numRuns: 1000 }));
});
