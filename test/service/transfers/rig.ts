/** Collections as plain strings, and virtual clusters in which a few hundred elements make a large one. */
import type { KvClient } from '../../../src/client/kv-client.ts';
import type { CollectionParts, WritePartsOptions } from '../../../src/client/parts.ts';
import { type CollectionType, WIDTHS } from '../../../src/collections/collection.ts';
import { decodePart, encodePart } from '../../../src/collections/parts.ts';
import { scoreKey } from '../../../src/collections/score-key.ts';
import { pageRange } from '../../../src/storage/keyspace.ts';
import { clientOf } from '../../cli/restore/rig.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';

export interface Sample {
  readonly type: CollectionType;
  /** The strings of each section. */
  readonly sections: readonly (readonly string[])[];
}

/** Longer than a lease and a sweep together. */
export const LONG_MS = 50_000;
const STRINGS_PER_PART = 100;

export const nameAt = (i: number) => `${i}`.padStart(5, '0').padEnd(200, '.');

export function sample(type: CollectionType, size = 200): Sample {
  const names = Array.from({ length: size }, (_, i) => nameAt(i));
  if (type === 'hash') return { type, sections: [names.flatMap((name, i) => [name, `v${i}`])] };
  if (type !== 'zset') return { type, sections: [names] };
  return {
    type,
    sections: [names.flatMap((name, i) => [name, scoreKey(i)]), names.map((name, i) => scoreKey(i) + name)],
  };
}

export function* partsOf({ type, sections }: Sample): Generator<Uint8Array> {
  for (const [section, strings] of sections.entries())
    for (let at = 0; at < strings.length; at += STRINGS_PER_PART)
      yield encodePart(type, section, strings.slice(at, at + STRINGS_PER_PART));
}

export async function drain(download: CollectionParts): Promise<Sample> {
  const sections = WIDTHS[download.type].map((): string[] => []);
  for (const [section, strings] of sections.entries())
    for await (const part of download.parts(section)) strings.push(...decodePart(part).strings);
  await download.close();
  return { type: download.type, sections };
}

export class Rig {
  readonly cluster: Cluster;
  readonly kv: KvClient;

  constructor(cluster: Cluster, kv: KvClient) {
    this.cluster = cluster;
    this.kv = kv;
  }

  static async start(given: ClusterOptions = {}): Promise<Rig> {
    const cluster = await Cluster.formed({ ...given, options: { pageBytes: 64, ...given.options } });
    return new Rig(cluster, await clientOf(cluster));
  }

  write(key: string, contents: Sample, options?: WritePartsOptions) {
    return this.cluster.until(this.kv.writeParts(key, contents.type, partsOf(contents), options));
  }

  async open(key: string): Promise<CollectionParts> {
    return (await this.cluster.until(this.kv.readParts(key)))!;
  }

  read(key: string): Promise<Sample | undefined> {
    return this.cluster.until(this.kv.readParts(key).then((download) => download && drain(download)));
  }

  /** The number of pages on the node's disk. */
  pages(name: string): number {
    const { from, to } = pageRange();
    const keys = [...this.cluster.disk(name).content.keys()].map((id) => Buffer.from(id, 'latin1'));
    return keys.filter((key) => key.compare(from) >= 0 && key.compare(to!) < 0).length;
  }

  /** Rejects unless every page is freed in time. */
  freed(timeoutMs = 20_000): Promise<void> {
    return this.cluster.eventually(async () => {
      await this.cluster.run(2000);
      return this.cluster.names.every((name) => this.pages(name) === 0);
    }, timeoutMs);
  }
}
