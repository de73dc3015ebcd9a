/** The transfer of outstanding promises from previous owners to new ones. */
import t from 'tap';
import { BARRIER } from '../../src/replication/recovery/recovery-reports.ts';
import type { KeyPromises, TransferredPromise } from '../../src/replication/replica/acceptor/key-promises.ts';
import {
  promisesBySlot,
  promisesToTransfer,
} from '../../src/replication/replica/acceptor/promise-transfer.ts';
import type { Slot } from '../../src/ring/slot.ts';
import { type Body, decodeBody, encodeBody } from '../../src/wire/body.ts';
import { readResult } from '../../src/wire/peer-rpc.ts';

const [SLOT, OTHER_SLOT] = [5 as Slot, 6 as Slot];

function promised(slot: Slot, id: number): TransferredPromise {
  return { slot, key: Uint8Array.of(id >>> 8, id), ballot: { time: 10 + id, node: 2 } };
}

function decodePromises(reply: Body) {
  const { promises } = readResult(BARRIER, reply, 'b');
  return promises && promisesBySlot(promises);
}

/** Round-trips a body through the wire encoding. */
function transferred(
  open: readonly TransferredPromise[],
): ReadonlyMap<Slot, readonly TransferredPromise[]> | undefined {
  const promises = { fromEarlierEpoch: () => open } as unknown as KeyPromises;
  return decodePromises(
    decodeBody(
      encodeBody(
        BARRIER.reply.write({
          ...readResult(BARRIER, {}, 'b'),
          promises: promisesToTransfer(promises, [SLOT, OTHER_SLOT]),
        }),
      ),
    )!,
  );
}

t.test('a new owner receives every promise, grouped by slot', async (t) => {
  const [a, b, c] = [promised(SLOT, 1), promised(OTHER_SLOT, 2), promised(SLOT, 3)];
  t.matchStrict(
    [...transferred([a, b, c])!],
    [
      [SLOT, [a, c]],
      [OTHER_SLOT, [b]],
    ],
  );
  t.equal(transferred([])?.size, 0);
});

t.test('an oversized or malformed list is treated as missing', async (t) => {
  t.equal(transferred(Array.from({ length: 10_001 }, (_, i) => promised(SLOT, i))), undefined);
  const sound = [SLOT, Uint8Array.of(1), 10, 2];
  const malformed: readonly Body[] = [
    {},
    { promises: [7] },
    { promises: [sound, [4096, ...sound.slice(1)]] },
  ];
  for (const answer of malformed) t.equal(decodePromises(answer), undefined);
  t.equal(decodePromises({ promises: [sound] })?.size, 1);
});
