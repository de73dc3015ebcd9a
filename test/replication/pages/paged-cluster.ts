/** A virtual cluster with one hash of tiny pages, and a view of that tree on each disk. */
import { equalBytes, toBytes } from '../../../src/base/bytes.ts';
import type { PageRef } from '../../../src/collections/tree/page-source.ts';
import { checkPage, childRefs, rootRefs } from '../../../src/collections/tree/refs.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { hashedKey } from '../../../src/ring/key-ref.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { pageKey } from '../../../src/storage/keyspace.ts';
import { recordRoot } from '../../../src/version/record.ts';
import { show } from '../../clients/resp-reply.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

export const KEY = hashedKey(await loadKeyHasher(), toBytes('h'));

export class PagedCluster {
  readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** Nothing is cached by default, so that only the disks can supply a page. */
  static async withFields(count: number, options: ClusterOptions = {}): Promise<PagedCluster> {
    const paged = new PagedCluster(
      await Cluster.formed({ ...options, options: { pageBytes: 128, cacheBytes: 0, ...options.options } }),
    );
    await paged.fill('a', count, 'first');
    await paged.converged();
    return paged;
  }

  async run(node: string, line: string): Promise<string> {
    const client = await RespClient.connect(this.cluster, node);
    const reply = await this.cluster.until(client.ask(...line.split(' ')));
    client.close();
    return show(reply!);
  }

  fill(node: string, count: number, value: string): Promise<string> {
    return this.run(node, `HSET h ${Array.from({ length: count }, (_, i) => `f${i} ${value}`).join(' ')}`);
  }

  /** Overwrites scattered fields until the returned function is called, which resolves with the errors. */
  async keepWriting(node: string, fields: number, gapMs: number): Promise<() => Promise<string[]>> {
    const { cluster } = this;
    const client = await RespClient.connect(cluster, node);
    const errors: string[] = [];
    let isStopped = false;
    const writing = (async () => {
      for (let i = 0; !isStopped; i++) {
        const reply = show((await client.ask('HSET', 'h', `f${(i * 37) % fields}`, `w${i}`))!);
        if (reply !== ':0') errors.push(reply);
        await new Promise<void>((resolve) => cluster.clock.setTimer(gapMs, resolve));
      }
      return errors;
    })();
    return () => {
      isStopped = true;
      return cluster.until(writing);
    };
  }

  versionOn(node: string): number {
    return this.cluster.stored(node, 'h')?.version.time ?? 0;
  }

  /** The pages that the stored root reaches, and those of them that are absent or damaged. */
  treeOn(node: string): { refs: PageRef[]; missing: PageRef[] } {
    const record = this.cluster.storedBytes(node, 'h');
    const root = record && recordRoot(record);
    const refs = root === undefined ? [] : rootRefs(root);
    const missing: PageRef[] = [];
    for (const ref of refs) {
      const page = this.cluster.disk(node).get(engineKeyOf(ref));
      if (page === undefined || !checkPage(ref.name, page, KEY.hashLo)) missing.push(ref);
      else refs.push(...childRefs(page));
    }
    return { refs, missing };
  }

  isComplete(node: string): boolean {
    const { refs, missing } = this.treeOn(node);
    return refs.length > 0 && missing.length === 0;
  }

  storedPages(node: string): number {
    const keys = [...this.cluster.disk(node).content.keys()];
    return keys.filter((key) => key.charCodeAt(0) >> 4 === 1).length;
  }

  /** Waits until the nodes have the same record, with all its pages. */
  converged(nodes = this.cluster.names, timeoutMs?: number): Promise<void> {
    const recordOn = (node: string) => this.cluster.storedBytes(node, 'h') ?? new Uint8Array(0);
    return this.cluster.eventually(
      () =>
        nodes.every((node) => equalBytes(recordOn(node), recordOn(nodes[0]!))) &&
        nodes.every((node) => this.isComplete(node)),
      timeoutMs,
    );
  }

  /** Waits until the nodes store only the pages of their trees. */
  swept(nodes = this.cluster.names): Promise<void> {
    return this.cluster.eventually(async () => {
      await this.cluster.run(2000);
      return nodes.every((node) => this.storedPages(node) === this.treeOn(node).refs.length);
    });
  }

  damage(node: string, ref: PageRef): void {
    this.cluster.disk(node).corrupt(engineKeyOf(ref), 2);
  }

  lose(node: string, ref: PageRef): void {
    this.cluster.disk(node).edit(engineKeyOf(ref), undefined);
  }

  /** Restarts a node cleanly, which empties its memory. */
  async reopen(node: string): Promise<void> {
    await this.cluster.stop(node);
    await this.cluster.restart(node);
    await this.cluster.linked();
  }

  logged(start: string): Promise<void> {
    return this.cluster.eventually(() => this.cluster.log.some((line) => line.startsWith(start)));
  }
}

function engineKeyOf({ name }: PageRef): Uint8Array {
  return pageKey(slotOf(KEY.hashHi), KEY.key(), name);
}
