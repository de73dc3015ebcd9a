import { readFileSync } from 'node:fs';
import t from 'tap';
import { REASONS, type Reason, reasonOf } from '../../src/base/error-reasons.ts';
import { definite, type ErrorCode, errorFor, hasReason, KEY_HELD } from '../../src/base/errors.ts';
import { writeBody } from '../../src/wire/body.ts';
import { readError, readRefusal, writeError } from '../../src/wire/error-message.ts';
import { ERROR } from '../../src/wire/message-type.ts';
import { fc } from '../support/fast-check.ts';
import { projectRoot } from '../support/project-root.ts';
import { withFrame, written } from '../support/wire.ts';

t.test('an error round-trips', async () => {
  const code = fc.constantFrom('BUSY', 'QUORUM_TIMEOUT', 'INTERNAL');
  await fc.assert(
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

const PINNED = readFileSync(`${projectRoot()}/test/wire/fixtures/reasons.tsv`, 'utf8')
  .trimEnd()
  .split('\n')
  .slice(1)
  .map((line) => line.split('\t') as [reason: Reason, code: ErrorCode, text: string]);

t.test('an error with a reason keeps its pinned code and text', async (t) => {
  const errors = [
    errorFor('keyHeld'),
    errorFor('behindEarlierWrite'),
    errorFor('gaveUp'),
    errorFor('collectionTooLarge', 20, 10, false),
    errorFor('collectionTooLarge', 20, 10, true),
    errorFor('replyTooLarge', 10),
    errorFor('stepLimit', 10, true),
    errorFor('stepLimit', 10, false),
    errorFor('scriptKilled'),
    errorFor('corruptRecord'),
    errorFor('pagesGone'),
    errorFor('invalidCursor'),
    errorFor('listedKeysChanging'),
    errorFor('groupExists'),
    errorFor('unknownOperation', 'x'),
    errorFor('incompleteCondition'),
    errorFor('tlsRequired'),
    errorFor('certificateRequired', 'peers', 'none was presented'),
    errorFor('replicaShortage', 'only 2 members would store data, too few for 3 replicas of each key'),
    errorFor('lossRisk', 'RISK', 'ADVICE'),
    errorFor('lossRiskAndShortage', 'RISK', 'SHORTAGE', 'ADVICE'),
  ];
  t.strictSame(
    errors.map((error) => [reasonOf(error), error.code, error.message]),
    PINNED,
  );
  t.strictSame([...new Set(PINNED.map(([reason]) => reason))], Object.keys(REASONS), 'all are pinned');
});

t.test('context keeps a reason, and similar wording gives none', async (t) => {
  const cases: [ErrorCode, string, Reason | undefined][] = [
    ['QUORUM_TIMEOUT', `cannot list past "k": ${KEY_HELD}`, 'keyHeld'],
    ['BAD_REQUEST', 'invalid cursor [SSCAN "k" at a:7400]', 'invalidCursor'],
    ['BAD_REQUEST', 'BUSYGROUP Consumer Group name already exists [XGROUP "k" at a:7400]', 'groupExists'],
    ['TOO_LARGE', 'the request exceeds the work limit of 10 steps; split it', undefined],
    ['QUORUM_UNAVAILABLE', 'no reply from n--accept-loss', undefined],
  ];
  for (const [code, message, reason] of cases) t.equal(reasonOf({ code, message }), reason, message);
});

t.test("a user's text gives no reason", async (t) => {
  for (const [reason, code, text] of PINNED) {
    const key = JSON.stringify(`: ${text}`);
    const errors = [
      definite(code, `timed out waiting for a quorum for ${key}`),
      definite(code, `${key} is too long`),
      definite('BAD_REQUEST', `Unsupported option ${text}`),
      definite('SCRIPT_FAILED', text),
      new Error(text),
    ];
    t.strictSame(
      errors.filter((error) => hasReason(error, reason)),
      [],
      reason,
    );
  }
});
