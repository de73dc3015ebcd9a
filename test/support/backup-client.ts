/** Takes a backup of a virtual cluster through the native protocol, one step at a time. */
import { encodeValue } from '../../src/collections/collection.ts';
import { unpackRecords } from '../../src/wire/backup-records.ts';
import type { Body } from '../../src/wire/body.ts';
import { BACKUP } from '../../src/wire/message-type.ts';
import type { Cluster } from './cluster.ts';

export class BackupClient {
  /** The keys and values read so far. The parts of a large collection are concatenated. */
  readonly content = new Map<string, string>();
  readonly bytes = new Map<string, Uint8Array>();
  begun: Body = {};
  cursor: unknown;
  readonly #cluster: Cluster;
  readonly #node: string;

  constructor(cluster: Cluster, node: string) {
    this.#cluster = cluster;
    this.#node = node;
  }

  async begin(): Promise<this> {
    this.begun = await this.call({ op: 'begin' });
    return this;
  }

  /** Reads at most this many pages. */
  async read(pages = Infinity): Promise<Map<string, string>> {
    for (let i = 0; i < pages && this.cursor !== null; i++) {
      const page = await this.call({ op: 'page', cursor: this.cursor });
      for (const record of unpackRecords(page.records as Uint8Array)) {
        const key = Buffer.from(record.key).toString();
        const before = record.part?.isFirst === false ? this.bytes.get(key)! : undefined;
        if (before === undefined && this.content.has(key)) throw new Error(`${key} is listed twice`);
        const value = encodeValue(record.value);
        const bytes = before === undefined ? value : Buffer.concat([before, value]);
        this.bytes.set(key, bytes);
        this.content.set(key, Buffer.from(bytes).toString());
      }
      this.cursor = page.cursor;
    }
    return this.content;
  }

  /** @throws Error with the node's error code and message. */
  async call(body: Body): Promise<Body> {
    const client = this.#cluster.client(this.#node);
    const answer = await this.#cluster.until(client.call(BACKUP, { backup: this.begun.backup, ...body }));
    client.close();
    if (answer.kind === 'result') return answer.body;
    throw new Error(answer.kind === 'error' ? `${answer.code} ${answer.message}` : answer.kind);
  }
}
