/** Keeps a request until the holds on its key have ended (`holds.ts`), and then checks that it may still run. */
import { copyOfRange } from '../../base/bytes.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { RecordRef } from '../../version/record-ref.ts';
import type { ReplicaClient } from './replica-client.ts';
import type { ReplicaOptions } from './replica-options.ts';
import type { Replier } from './replier.ts';

export class HeldRequests {
  readonly #parts: ReplicaOptions;
  readonly #replier: Replier;

  constructor(parts: ReplicaOptions, replier: Replier) {
    this.#parts = parts;
    this.#replier = replier;
  }

  /** @param deliver gets copies of the key and the record. */
  add<Sent extends RecordRef | undefined>(
    given: KeyRef,
    sent: Sent,
    client: ReplicaClient,
    id: number,
    deliver: (key: KeyRef, record: Sent) => void,
  ): void {
    const { holds, promises, storage } = this.#parts;
    const key = given.copy();
    const record = (sent &&
      new RecordRef().setWhole(copyOfRange(sent.bytes, sent.start, sent.length))) as Sent;
    const [since, { generation }] = [promises.since(slotOf(key.hashHi)), storage];
    const isWaiting = holds.wait(key, record?.length ?? 0, () => {
      if (!client.isConnected) return;
      if (generation.hasEnded) this.#replier.refuse(client, id, 'failed');
      else if (promises.since(slotOf(key.hashHi)) !== since) this.#replier.refuse(client, id, 'fenced');
      else {
        holds.letPass(key);
        deliver(key, record);
      }
    });
    // A refusal could deny a record that the replica has.
    if (!isWaiting) client.onReply(id, this.#replier.reply.plain('lost'));
  }
}
