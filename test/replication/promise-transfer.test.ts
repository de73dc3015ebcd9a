/** What the owners before tell a new one of their promises to atomic operations. */
import t from 'tap';
import type { KeyPromises, TransferredPromise } from '../../src/replication/replica/acceptor/key-promises.js';
import { decodePromises, encodePromises } from '../../src/replication/replica/acceptor/promise-transfer.js';
import type { Slot } from '../../src/ring/slot.js';
import { type Body, decodeBody, encodeBody } from '../../src/wire/body.js';

const [SLOT, OTHER_SLOT] = [5 as Slot, 6 as Slot];

function promised(slot: Slot, id: number): TransferredPromise {
  return { slot, key: Uint8Array.of(id >>> 8, id), ballot: { time: 10 + id, node: 2 } };
}

/** As another node gets it. */
function told(
  open: readonly TransferredPromise[],
): ReadonlyMap<Slot, readonly TransferredPromise[]> | undefined {
  const promises = { fromBefore: () => open } as unknown as KeyPromises;
  return decodePromises(decodeBody(encodeBody(encodePromises(promises, [SLOT, OTHER_SLOT])))!);
}

t.test('a new owner hears of each, by slot', async (t) => {
  const [a, b, c] = [promised(SLOT, 1), promised(OTHER_SLOT, 2), promised(SLOT, 3)];
  t.matchStrict(
    [...told([a, b, c])!],
    [
      [SLOT, [a, c]],
      [OTHER_SLOT, [b]],
    ],
  );
  t.equal(told([])?.size, 0);
});

t.test('where there are too many, or they cannot be read, nothing is said', async (t) => {
  t.equal(told(Array.from({ length: 10_001 }, (_, i) => promised(SLOT, i))), undefined);
  const sound = [SLOT, Uint8Array.of(1), 10, 2];
  const malformed: readonly Body[] = [
    {},
    { promises: [7] },
    { promises: [sound, [4096, ...sound.slice(1)]] },
  ];
  for (const answer of malformed) t.equal(decodePromises(answer), undefined);
  t.equal(decodePromises({ promises: [sound] })?.size, 1);
});
