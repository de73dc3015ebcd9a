import t from 'tap';
import { writeBody } from '../../src/wire/body.js';
import { readError, readRefusal, writeError } from '../../src/wire/error-message.js';
import { ERROR } from '../../src/wire/message-type.js';
import { fc } from '../support/fast-check.js';
import { withFrame, written } from '../support/wire.js';

t.test('an error round-trips', async () => {
  const code = fc.constantFrom('BUSY', 'QUORUM_TIMEOUT', 'INTERNAL');
  fc.assert(
    fc.property(fc.nat(), code, fc.string(), fc.boolean(), (id, code, message, definite) => {
      const sent = written((outbox) => writeError(outbox, id, code, message, definite));
      return withFrame(sent, (frame) => {
        const error = readError(frame);
        const isSame = error.code === code && error.message === message && error.definite === definite;
        return isSame && frame.type === ERROR && frame.id === id && frame.keyLength === 0;
      });
    }),
  );
});

t.test('a malformed error is an indeterminate PROTOCOL error', async (t) => {
  for (const body of [{}, { code: 5 }, { message: 'x', definite: true }]) {
    const sent = written((outbox) => writeBody(outbox, ERROR, 1, body));
    t.matchStrict(withFrame(sent, readError), { code: 'PROTOCOL', definite: false }, JSON.stringify(body));
  }
  const empty = written((outbox) => void outbox.begin(ERROR, 0, 1, 0, 0));
  t.matchStrict(withFrame(empty, readError), { code: 'PROTOCOL', definite: false });
});

t.test('only true is definite, and a message may be missing', async (t) => {
  for (const definite of [false, 1, 'true', null, undefined]) {
    const sent = written((outbox) => writeBody(outbox, ERROR, 1, { code: 'BUSY', definite }));
    t.matchStrict(
      withFrame(sent, readError),
      { code: 'BUSY', message: '', definite: false },
      String(definite),
    );
  }
});

t.test('codes of later versions pass', async (t) => {
  const sent = written((outbox) => writeBody(outbox, ERROR, 1, { code: 'BALLOT_LOST', definite: true }));
  t.matchStrict(withFrame(sent, readError), { code: 'BALLOT_LOST', definite: true });
});

t.test('a repeated refusal is decoded once, and the cache does not alias the socket buffer', async (t) => {
  const read = (message: string) =>
    withFrame(
      written((outbox) => writeError(outbox, 1, 'SYNCING', message, true)),
      (frame) => {
        const refusal = readRefusal(frame);
        frame.body().fill(0);
        return refusal;
      },
    );
  t.equal(read('a'), read('a'));
  t.strictSame(read('b'), { code: 'SYNCING', message: 'b', definite: true });
});
