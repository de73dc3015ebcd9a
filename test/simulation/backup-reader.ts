/** Reads backups and increments from the nodes of a run, as `kvcli` would. */
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import { Collection, type Value } from '../../src/collections/collection.ts';
import { childRefs, rootRefs } from '../../src/collections/tree/refs.ts';
import { flatValueOf } from '../../src/service/reads/whole-values.ts';
import { unpackRecords } from '../../src/wire/backup-records.ts';
import type { Body } from '../../src/wire/body.ts';
import { BACKUP } from '../../src/wire/message-type.ts';
import type { BACKUP_RPC } from '../../src/wire/requests/backup.ts';
import type { StepReply } from '../../src/wire/requests/client-rpc.ts';
import type { Cluster } from '../support/cluster.ts';
import { type Answer, LOST } from '../support/frame-client.ts';
import type { BackupState } from './backup-state.ts';

const TIMEOUT_MS = 20_000;
const PAGE_ATTEMPTS = 3;

/** A backup or an increment that has begun. */
export interface Begun {
  readonly node: string;
  readonly backup: unknown;
}

export class BackupReader {
  /** The trees that increments have had. */
  trees = 0;
  readonly #cluster: Cluster;
  /** The pages of those trees, by key and then by name. Each is fetched only once. */
  readonly #pages = new Map<string, Map<string, Uint8Array>>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** @returns the last answer. */
  async readFull({ node, backup }: Begun, state: BackupState, pause: () => Promise<void>): Promise<Answer> {
    let cursor: unknown;
    for (let failures = 0; ;) {
      const answer = await this.call(node, { op: 'page', backup, cursor });
      if (answer.kind !== 'result') {
        if (++failures === PAGE_ATTEMPTS) return answer;
        await pause();
        continue;
      }
      for (const record of unpackRecords(answer.body.records as Uint8Array)) state.set(record);
      cursor = answer.body.cursor;
      if (cursor === null) return answer;
    }
  }

  /** @returns the last answer. */
  async readIncrement(begun: Begun, state: BackupState): Promise<Answer> {
    for (;;) {
      const answer = await this.call(begun.node, { op: 'changes', backup: begun.backup });
      if (answer.kind !== 'result') return answer;
      const page = answer.body as StepReply<typeof BACKUP_RPC, 'changes'>;
      for (const record of unpackRecords(page.records)) state.set(record);
      for (const key of page.deleted) state.delete(key);
      for (const { key, expiryMs, root } of page.trees) {
        const failure = await this.#fetchTree(begun, key, root);
        if (failure !== undefined) return failure;
        state.set({ key, expiryMs, value: this.#flatten(key, root) });
        this.trees++;
      }
      if (page.isLast) return answer;
    }
  }

  async call(node: string, body: Body): Promise<Answer> {
    const { clock } = this.#cluster;
    const client = this.#cluster.client(node);
    const answer = await new Promise<Answer>((resolve) => {
      const timer = clock.setTimer(TIMEOUT_MS, () => resolve(LOST));
      void client.call(BACKUP, body).then((reply) => {
        clock.clearTimer(timer);
        resolve(reply);
      });
    });
    client.close();
    return answer;
  }

  /** @returns the answer that has failed, if one has. */
  async #fetchTree({ node, backup }: Begun, key: Uint8Array, root: Uint8Array): Promise<Answer | undefined> {
    const known = this.#pages.getOrInsertComputed(latin1(key), () => new Map());
    for (let level = rootRefs(root); level.length > 0;) {
      const wanted = level.filter(({ name }) => !known.has(name));
      if (wanted.length > 0) {
        const refs = wanted.map(({ name, length, height }) => ({ name: latin1Bytes(name), length, height }));
        const answer = await this.call(node, { op: 'treePages', backup, key, refs });
        if (answer.kind !== 'result') return answer;
        for (const [i, page] of (answer.body.pages as Uint8Array[]).entries())
          known.set(wanted[i]!.name, page);
      }
      level = level.flatMap(({ name }) => childRefs(known.get(name)!));
    }
    return undefined;
  }

  #flatten(key: Uint8Array, root: Uint8Array): Value {
    const keyId = latin1(key);
    const bound = Collection.decode(root).bind({
      keyId,
      pageBytes: Infinity,
      get: ({ name }) => this.#pages.get(keyId)!.get(name),
      nameOf() {
        throw new Error('a tree of a backup is never changed');
      },
    });
    return flatValueOf(bound, true);
  }
}
