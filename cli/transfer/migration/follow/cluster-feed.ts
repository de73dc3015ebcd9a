/** The changes of the cluster, from `CLIENT TRACKING … BCAST` on one of its nodes. */
import { definite, type ErrorCode, KvError } from '../../../../src/base/errors.ts';
import type { Reply } from '../../../../src/wire/resp/reply-reader.ts';
import type { CliClient } from '../../../client.ts';
import type { RedisConnection } from '../../../redis/connection.ts';
import { errorOfReply } from '../../../redis/error-reply.ts';
import { openSessionRedis } from '../../../redis/open.ts';
import type { Session } from '../../../session.ts';
import { type ChangeFeed, type Changes, FeedRefused, type StoreKey } from '../store.ts';
import { ChangedNames } from './changed-names.ts';

/** Undefined for a key that the migration does not cover. */
type KeyOf = (database: number, name: string) => StoreKey | undefined;

/** A node gives up a SYNC after 8 seconds. */
const TIMEOUT_MS = 15_000;
/** A failure costs a comparison of all keys, so it is worth a second attempt. */
const SYNC_ATTEMPTS = 2;
const NODE_FAILURES: readonly ErrorCode[] = ['CONNECT_FAILED', 'CONNECTION_LOST', 'TIMEOUT', 'NOT_A_MEMBER'];
const RESET_CAUSE = 'the cluster was flushed, or its members changed';

export class ClusterFeed implements ChangeFeed {
  readonly #keyOf: KeyOf;
  readonly #names = new ChangedNames();
  #connection!: RedisConnection;
  #pinnedClient: CliClient | undefined;
  #failure: KvError | undefined;

  private constructor(keyOf: KeyOf) {
    this.#keyOf = keyOf;
  }

  /** The caller must close the result. @throws FeedRefused; KvError if no node responds. */
  static async open(session: Session, keyOf: KeyOf): Promise<ClusterFeed> {
    const feed = new ClusterFeed(keyOf);
    // The node that the user named may fail during the run.
    const { members } = await (await session.client()).ring();
    const hosts = [...new Set([...session.hosts, ...members.map(({ address }) => address)])];
    const onPush = (push: Reply) => feed.#names.onPush(push);
    feed.#connection = (await openSessionRedis({ ...session, hosts }, { onPush })).connection;
    try {
      for (const command of ['HELLO 3', 'CLIENT TRACKING ON BCAST', 'QUORAL TRACKING DATABASES'])
        await feed.#start(command);
      // These have no database.
      feed.#names.take(RESET_CAUSE);
      return feed;
    } catch (error) {
      feed.close();
      throw error;
    }
  }

  /**
   * Sends the client's requests to the feed's node until {@link close}. A read through another node could miss a write that this one
   * has reported too early, and that then commits on a replica which it cannot hear (`src/docs/notify.md`).
   */
  pin(client: CliClient): void {
    this.#pinnedClient = client;
    client.pinTo(this.#connection.host);
  }

  /** If the node has failed, so has the feed, and the retries need not wait for it. */
  onRequestFailed(error: unknown): void {
    if (
      this.#pinnedClient === undefined ||
      !(error instanceof KvError) ||
      !NODE_FAILURES.includes(error.code)
    )
      return;
    this.#failure = error;
    this.close();
  }

  async next(): Promise<Changes> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#pinnedClient !== undefined) await this.#requireNoFlush();
    for (let attempt = 1; ; attempt++) {
      const reply = await this.#connection.request(['QUORAL', 'TRACKING', 'SYNC'], TIMEOUT_MS);
      if (reply.type !== 'error') break;
      if (attempt === SYNC_ATTEMPTS) throw errorOfReply(reply.bytes);
    }
    const { names, gap } = this.#names.take(RESET_CAUSE);
    const keys = names.flatMap((name) => {
      const colon = name.indexOf(':');
      return this.#keyOf(Number(name.slice(0, colon)), name.slice(colon + 1)) ?? [];
    });
    return { keys, gap, mayOmitGroups: false };
  }

  close(): void {
    this.#connection.close();
    this.#pinnedClient?.pinTo(undefined);
    this.#pinnedClient = undefined;
  }

  /**
   * A flush reports its deletes by name, and resets the feed only at its end. A source's feed fails until then, so that the loss guard
   * lets none of them pass.
   */
  async #requireNoFlush(): Promise<void> {
    const reply = await this.#connection.request(['QUORAL', 'TRACKING', 'FLUSHING'], TIMEOUT_MS);
    if (reply.type === 'integer' && reply.value === 1n)
      throw definite('BUSY', 'the cluster is being flushed');
  }

  async #start(command: string): Promise<void> {
    const reply = await this.#connection.request(command.split(' '), TIMEOUT_MS);
    if (reply.type !== 'error') return;
    const error = errorOfReply(reply.bytes);
    if (!/^(ERR|NOPERM) /.test(Buffer.from(reply.bytes).toString())) throw error;
    throw new FeedRefused(`the node ${this.#connection.host} refused ${command}: ${error.message}`, {
      advice: 'give the user the rules +client|tracking +quoral|tracking',
    });
  }
}
