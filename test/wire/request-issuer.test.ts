/** Sequence numbers, acknowledgements and stamps of requests. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { CHAIN_MS_MAX } from '../../src/version/version.ts';
import { requestIdField } from '../../src/wire/request-id.ts';
import { RequestIssuer } from '../../src/wire/request-issuer.ts';
import { CHANGE_RPC } from '../../src/wire/requests/change.ts';
import { readClientRequest } from '../../src/wire/requests/client-rpc.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const [KEY, OTHER_KEY] = [Uint8Array.of(1), Uint8Array.of(2)];
const CLOCK_STAMP = 900;
const FAST = { version: [500, 2], fast: true };

function issuing() {
  const clock = new VirtualClock();
  const issuer = new RequestIssuer(clock, new SeededRandom(1));
  return { clock, issuer, open: (key = KEY) => issuer.open(key, CLOCK_STAMP) };
}

t.test('a request acknowledges everything below the oldest open request on its key', async (t) => {
  const { issuer, open } = issuing();
  const [elsewhere, first, second, third] = [open(OTHER_KEY), open(), open(), open()];
  const acknowledged = () => issuer.attempt(third, false).acknowledged;
  t.equal(acknowledged(), first.sequence);
  issuer.close(second, {});
  t.equal(acknowledged(), first.sequence);
  issuer.close(first);
  t.equal(acknowledged(), third.sequence);
  t.strictSame(
    [elsewhere, first, second, third].map(({ sequence }) => sequence),
    [1, 2, 3, 4],
  );
});

t.test('a key with an open request is not forgotten', async (t) => {
  const { clock, issuer, open } = issuing();
  const first = open();
  clock.advance(2 * CHAIN_MS_MAX);
  open(OTHER_KEY);
  t.equal(issuer.attempt(open(), false).acknowledged, first.sequence);
});

type Rig = ReturnType<typeof issuing>;
for (const [title, act, expected] of [
  ['after a fast reply, its time', () => {}, 500],
  [
    'after a reply that is not fast, the clock',
    ({ issuer, open }: Rig) => issuer.close(open(), { version: [600, 2] }),
    CLOCK_STAMP,
  ],
  ['after an error, the clock', ({ issuer, open }: Rig) => issuer.close(open()), CLOCK_STAMP],
  ['after an own plain write, the clock', ({ issuer }: Rig) => issuer.onOverwrite(KEY), CLOCK_STAMP],
  ['once the fast path has lapsed, the clock', ({ clock }: Rig) => clock.advance(CHAIN_MS_MAX), CLOCK_STAMP],
  [
    'after a refusal, the clock, even if later replies are fast',
    ({ issuer, open }: Rig) => {
      issuer.close(open(), { refused: true });
      issuer.close(open(), FAST);
    },
    CLOCK_STAMP,
  ],
] as const)
  t.test(`the stamp ${title}`, async (t) => {
    const rig = issuing();
    rig.issuer.close(rig.open(), FAST);
    act(rig);
    t.equal(rig.open().stamp, expected);
  });

t.test('a request id is parsed as it was written, and a malformed one is refused', async (t) => {
  const id = { client: 2 ** 53 - 1, sequence: 2 ** 32 - 1, acknowledged: 7, stamp: 0, isRetry: true };
  t.strictSame(readClientRequest(CHANGE_RPC, { request: requestIdField(id) }).request, id);
  t.equal(readClientRequest(CHANGE_RPC, {}).request, undefined);
  const malformed = [
    null,
    'text',
    [],
    [1, 1, 1, 1],
    [1, 1, 2, 1, false],
    [1, 2 ** 32, 1, 1, false],
    [-1, 1, 1, 1, false],
    [1, 1, 1, 0.5, false],
    [1, 1, 1, 1, 0],
  ];
  for (const request of malformed)
    t.throws(
      () => readClientRequest(CHANGE_RPC, { request }).request,
      { code: 'BAD_REQUEST' },
      JSON.stringify(request),
    );
});
