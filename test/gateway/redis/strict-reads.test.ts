/** Which keys each round of consecutive strict reads asks for, and which version answers each read. */

import t from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { FROM_REDIS } from '../../../src/base/origin.ts';
import { StrictReads } from '../../../src/gateway/redis/pipeline/strict-reads.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { NODE_TERMS } from '../../../src/scheduling/request-terms.ts';
import { PromiseResponder, type Responder, type ServiceSession } from '../../../src/service/session.ts';
import { encodeRecord, recordTime } from '../../../src/version/record.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

/**
 * @param keys one letter for each read.
 * @param versionOf what a round, from 1, finds for a key: its version's time, 0 for no record, or an error.
 */
async function run(
  keys: string,
  versionOf: (key: string, round: number) => number | 'BUSY' | 'QUORUM_TIMEOUT',
  roundMs = 1,
) {
  const clock = new VirtualClock();
  const startMs = clock.monotonicMs();
  const rounds: string[] = [];
  const get = (key: KeyRef, _r: number, _budgetMs: number, responder: Responder): void => {
    const index = Math.round((clock.monotonicMs() - startMs) / roundMs);
    const name = latin1(key.key());
    rounds[index] = (rounds[index] ?? '') + name;
    clock.setTimer(roundMs, () => {
      const time = versionOf(name, index + 1);
      if (typeof time === 'string') return responder.onError(0, time, '', true);
      const record = encodeRecord({ time, node: 1, tombstone: false, expiryMs: 0, value: key.key() }, 0);
      responder.onRead(0, record, 0, time === 0 ? 0 : record.length);
    });
  };
  const reads = new StrictReads(
    { get, r: 0, caller: { origin: FROM_REDIS } } as unknown as ServiceSession,
    clock,
  );
  const answers: (number | string)[] = [];
  for (const [i, name] of [...keys].entries()) {
    const key = new KeyRef();
    key.set(Buffer.from(name), 0, 1, 0, 0);
    const responder = new PromiseResponder(NODE_TERMS, ({ code }) => {
      answers[i] = code;
    });
    responder.onRead = (_token, bytes, start, length) => {
      answers[i] = length === 0 ? 0 : recordTime(bytes, start);
    };
    reads.add(key, responder);
  }
  await clock.settle();
  await clock.advanceAsync(roundMs * (keys.length + 1));
  return `${rounds.join(' ')}: ${answers.join(' ')}`;
}

t.test('a round answers the unchanged prefix and the first changed key', async (t) => {
  t.equal(await run('a', () => 7), 'a: 7');
  t.equal(await run('abcd', () => 7), 'abcd bcd: 7 7 7 7');
  t.equal(await run('abcde', (key, round) => (key === 'c' ? round : 7)), 'abcde bcde de: 7 7 2 7 7');
  t.equal(await run('aaba', (_key, round) => round), 'ab ba a: 1 1 2 3');
});

t.test('keys that keep changing are read a few at a time', async (t) => {
  t.equal(
    await run('abcdefgh', (_key, round) => round),
    'abcdefgh bcdefgh cdef defg efgh fgh gh h: 1 2 3 4 5 6 7 8',
  );
});

t.test(
  'two reads of a key without a record agree only if no tombstone can be collected in between',
  async (t) => {
    t.equal(await run('abc', () => 0), 'abc bc: 0 0 0');
    t.equal(await run('abc', () => 0, 8000), 'abc bc c: 0 0 0');
  },
);

t.test('an error fails one read, and BUSY fails only the first of a round', async (t) => {
  t.equal(await run('abc', (key) => (key === 'b' ? 'QUORUM_TIMEOUT' : 7)), 'abc c: 7 QUORUM_TIMEOUT 7');
  t.equal(await run('abc', (_key, round) => (round === 1 ? 'BUSY' : 7)), 'abc bc c: BUSY 7 7');
});
