/**
 * Writes invalidations to one connection, between whole replies. They wait during a streamed reply, and while the client is far
 * behind. If too many wait, they become one message that invalidates everything, so a slow client needs no disconnection.
 */
import { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import { INVALIDATION_CHANNEL, type SubscribingClient, type Subscriptions } from './subscriptions.ts';

/** The part of a connection's limit on unread replies from which invalidations wait. */
const UNREAD_SHARE = 1 / 8;
const HELD_BYTES_MAX = 64 * 1024;
/** The estimated memory of a waiting key, without its bytes. */
const KEY_BYTES = 48;

export interface Receiver extends Pick<SubscribingClient, 'outbox' | 'memory' | 'protocol'> {
  readonly subscriptions: Subscriptions | undefined;
  readonly isStreaming: boolean;
  invalidations: Invalidations | undefined;
}

export class Invalidations {
  readonly #client: Receiver;
  readonly #writer: ReplyWriter;
  #held: Set<string> | 'all' | undefined;
  #heldBytes = 0;
  #brokenId: number | undefined;

  private constructor(client: Receiver) {
    this.#client = client;
    this.#writer = new ReplyWriter(client.outbox);
  }

  static of(client: Receiver): Invalidations {
    client.invalidations ??= new Invalidations(client);
    return client.invalidations;
  }

  /** @param key a user key in Latin-1; undefined for all keys. */
  send(key: string | undefined): void {
    if (this.#held === undefined && !this.#mustWait())
      return this.#write(key === undefined ? undefined : [key]);
    this.#held ??= new Set();
    if (key === undefined || this.#heldBytes > HELD_BYTES_MAX) this.#held = 'all';
    else if (this.#held !== 'all' && !this.#held.has(key)) {
      this.#held.add(key);
      this.#heldBytes += key.length + KEY_BYTES;
    }
    this.resume();
  }

  /** The connection to which this one redirects has closed. */
  sendBrokenRedirect(id: number): void {
    this.#brokenId = id;
    this.resume();
  }

  /** Writes the waiting messages, unless they must wait longer. */
  resume(): void {
    if (!this.#mustWait()) this.flush();
  }

  /** Call it after each reply, which may be that of a write whose invalidation waits. */
  flush(): void {
    const [held, brokenId] = [this.#held, this.#brokenId];
    this.#held = this.#brokenId = undefined;
    this.#heldBytes = 0;
    if (held !== undefined) this.#write(held === 'all' ? undefined : [...held]);
    if (brokenId !== undefined && this.#client.protocol === 3)
      this.#begin('tracking-redir-broken').integer(brokenId);
  }

  #mustWait(): boolean {
    const { isStreaming, memory, outbox } = this.#client;
    return isStreaming || memory.account.isBackedUp(outbox.pendingBytes / UNREAD_SHARE);
  }

  #write(keys: readonly string[] | undefined): void {
    const { protocol, subscriptions, outbox } = this.#client;
    // In RESP2, only a subscriber can tell a message from a reply.
    if (!outbox.isOpen || (protocol === 2 && subscriptions?.isActive !== true)) return;
    const writer = protocol === 3 ? this.#begin('invalidate') : this.#begin('message', INVALIDATION_CHANNEL);
    if (keys === undefined) return writer.nil();
    writer.array(keys.length);
    for (const key of keys) writer.latin1(key);
  }

  /** Writes all of a message but its last element. */
  #begin(...words: readonly string[]): ReplyWriter {
    const writer = this.#writer;
    writer.protocol = this.#client.protocol;
    writer.push(words.length + 1);
    for (const word of words) writer.latin1(word);
    return writer;
  }
}
