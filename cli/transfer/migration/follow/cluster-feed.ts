/** The changes of the cluster, from `CLIENT TRACKING … BCAST` on one of its nodes. */
import type { Reply } from '../../../../src/wire/resp/reply-reader.js';
import type { RedisConnection } from '../../../redis/connection.js';
import { errorOfReply } from '../../../redis/error-reply.js';
import { openSessionRedis } from '../../../redis/open.js';
import type { Session } from '../../../session.js';
import { withAttempts } from '../../cluster-keys.js';
import { type ChangeFeed, type Changes, FeedRefused, type StoreKey } from '../store.js';
import { ChangedNames } from './changed-names.js';

/** Undefined for a key that the migration does not cover. */
type KeyOf = (database: number, name: string) => StoreKey | undefined;

const TIMEOUT_MS = 30_000;
/** A failure costs a comparison of all keys, so it is worth several attempts. */
const SYNC_RETRIES = { attempts: 8, onRetry: () => {} };
const RESET_CAUSE = 'the cluster was flushed, or its members changed';

export class ClusterFeed implements ChangeFeed {
  readonly #session: Session;
  readonly #keyOf: KeyOf;
  readonly #names = new ChangedNames();
  #connection!: RedisConnection;

  private constructor(session: Session, keyOf: KeyOf) {
    this.#session = session;
    this.#keyOf = keyOf;
  }

  /** The caller must close the result. @throws FeedRefused; KvError if no node responds. */
  static async open(session: Session, keyOf: KeyOf): Promise<ClusterFeed> {
    const feed = new ClusterFeed(session, keyOf);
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

  async next(): Promise<Changes> {
    await withAttempts(this.#session, SYNC_RETRIES, async () => {
      const reply = await this.#connection.request(['QUORAL', 'TRACKING', 'SYNC'], TIMEOUT_MS);
      if (reply.type === 'error') throw errorOfReply(reply.bytes);
    });
    const { names, gap } = this.#names.take(RESET_CAUSE);
    const keys = names.flatMap((name) => {
      const colon = name.indexOf(':');
      return this.#keyOf(Number(name.slice(0, colon)), name.slice(colon + 1)) ?? [];
    });
    return { keys, gap, mayOmitGroups: false };
  }

  close(): void {
    this.#connection.close();
  }

  async #start(command: string): Promise<void> {
    const reply = await this.#connection.request(command.split(' '), TIMEOUT_MS);
    if (reply.type !== 'error') return;
    const error = errorOfReply(reply.bytes);
    if (!/^(ERR|NOPERM) /.test(Buffer.from(reply.bytes).toString())) throw error;
    throw new FeedRefused(`the node ${this.#connection.host} refused ${command}: ${error.message}`, {
      advice: 'upgrade it, or use a user that may run CLIENT TRACKING',
    });
  }
}
