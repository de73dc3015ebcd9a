/** A transaction with every kind of write, on a cluster in which all records are paged. Node `a` coordinates it. */

import { latin1Bytes } from '../../../src/base/bytes.ts';
import { definite } from '../../../src/base/errors.ts';
import { Collection } from '../../../src/collections/collection.ts';
import type { NodeOptions } from '../../../src/node/options.ts';
import { keyOfEngineKey } from '../../../src/storage/keyspace.ts';
import { RecordTrees } from '../../../src/transactions/protocol/record-trees.ts';
import { isRecordKey } from '../../../src/transactions/protocol/transaction-record.ts';
import { holdsRoot } from '../../../src/version/record.ts';
import { show } from '../../clients/resp-reply.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { addressOf, Cluster } from '../../support/cluster.ts';
import { PageAudit } from '../../support/page-audit.ts';
import { RespClient } from '../../support/resp-client.ts';
import { numbers } from '../pages/rig.ts';
import { provisionalOn } from '../readers/rig.ts';

const STRINGS = numbers(20).map((i) => `k${i}`);
const LONG = 'long'.repeat(5000);
const elements = (tag: string) => numbers(200).map((i) => `${tag} element ${i}`);
const listed = (all: readonly string[]) => all.join();

/** What each key holds. */
export type Content = Readonly<Record<string, string>>;
export const BEFORE: Content = {
  ...Object.fromEntries(STRINGS.map((key) => [key, 'old'])),
  deleted: 'old',
  grown: listed(elements('old')),
  source: listed(elements('moved')),
};
export const AFTER: Content = {
  ...Object.fromEntries(STRINGS.map((key) => [key, 'new'])),
  long: LONG,
  grown: listed([...elements('old'), ...elements('new')]),
  target: listed(elements('moved')),
};
const LISTS = ['grown', 'source', 'target'];

export async function recordRig(options: Partial<NodeOptions> = {}, seed = 1, nodes = [...'abcd']) {
  const cluster = new Cluster({
    seed,
    nodes,
    options: { pageBytes: 128, transactionLimits: { flatRecordBytesMax: 200 }, ...options },
  });
  const problems: string[] = [];
  const audits = new Map(
    cluster.names.map((name) => [
      name,
      new PageAudit(name, cluster.disk(name), (text) => problems.push(text)),
    ]),
  );
  const founders = { join: cluster.names.map(addressOf), bootstrapExpect: cluster.names.length };
  await cluster.until(Promise.all(cluster.names.map((name) => cluster.machine(name).start(founders))));
  await cluster.linked();
  await cluster.settled();

  async function send(node: string, commands: readonly string[][]): Promise<string> {
    const client = await RespClient.connect(cluster, node);
    return show((await Promise.all(commands.map((words) => client.ask(...words)))).at(-1)!);
  }
  const run = (node: string, ...commands: string[][]) => cluster.until(send(node, commands));
  await run(
    'b',
    ...[...STRINGS, 'deleted'].map((key) => ['SET', key, 'old']),
    ['RPUSH', 'grown', ...elements('old')],
    ['RPUSH', 'source', ...elements('moved')],
  );

  return {
    cluster,
    problems,
    send,
    run,
    /** Resolves with the reply to EXEC. */
    transact: () =>
      send('a', [
        ['MULTI'],
        ...STRINGS.map((key) => ['SET', key, 'new']),
        ['SET', 'long', LONG],
        ['DEL', 'deleted'],
        ['RPUSH', 'grown', ...elements('new')],
        ['RENAME', 'source', 'target'],
        ['EXEC'],
      ]),
    async read(node = 'b'): Promise<Content> {
      const content: Record<string, string> = {};
      for (const key of Object.keys({ ...BEFORE, ...AFTER })) {
        const reply = await run(node, LISTS.includes(key) ? ['LRANGE', key, '0', '-1'] : ['GET', key]);
        const text = reply.startsWith('-')
          ? reply
          : listed([...reply.matchAll(/"(.*?)"/g)].map(([, each]) => each!));
        if (text !== '') content[key] = text;
      }
      return content;
    },
    /** The pages on running nodes that no root references. */
    leaks: () => [...audits].flatMap(([name, audit]) => (cluster.isRunning(name) ? audit.findLeaks() : [])),
    /** Starts the transaction, and lets it get as far as the stalled step. */
    async reach(stalled: ReturnType<typeof stall>) {
      const reply = this.transact();
      reply.catch(() => {});
      await cluster
        .eventually(stalled.isReached)
        .then(() => cluster.run(100))
        .finally(stalled.stop);
      return { ...stalled, reply };
    },
    /** The other nodes hear of it within a second. */
    exhaustDisks(): void {
      for (const name of cluster.names) {
        const space = cluster.machine(name).node!.space!;
        space.report('disk', 'exhausted');
        space.report = () => {};
      }
    },
    /** The nodes whose disks hold a paged transaction record. */
    recordTreesOn: () =>
      cluster.names.filter((name) =>
        [...cluster.disk(name).content].some(
          ([place, record]) =>
            place.charCodeAt(0) < 0x10 &&
            isRecordKey(keyOfEngineKey(latin1Bytes(place))) &&
            holdsRoot(record),
        ),
      ),
    pagesDeleted: () => [...audits.values()].reduce((sum, { deletedPages }) => sum + deletedPages, 0),
  };
}

/** @param values the `bytes` of a `BackupClient`. */
export function contentOfBackup(values: ReadonlyMap<string, Uint8Array>): Content {
  const textOf = (key: string, bytes: Uint8Array) =>
    LISTS.includes(key) ? listed(Collection.decode(bytes).open(0).slice()) : Buffer.from(bytes).toString();
  return Object.fromEntries([...values].map(([key, bytes]) => [key, textOf(key, bytes)]));
}

/** Holds back the calls of a method after the first `passing`, until `resume`. Calls made after `stop` pass. */
export function stall<Name extends string>(
  target: Record<Name, (...args: never[]) => Promise<unknown>>,
  name: Name,
  passing = 0,
) {
  const method = target[name];
  let [calls, resume] = [0, (): void => {}];
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const held: Promise<unknown>[] = [];
  const stop = patch(target, {
    [name](...args: never[]) {
      if (calls++ < passing) return method.apply(this, args);
      held.push(resumed.then(() => method.apply(this, args)));
      return held.at(-1);
    },
  } as never);
  return { isReached: () => calls > passing, stop, resume, held };
}

/** The new pages of collections that commit meanwhile are only in the record. */
export function withoutEarlyUploads<T>(act: () => Promise<T>): Promise<T> {
  const restore = patch(RecordTrees.prototype, {
    uploadEarly: () => Promise.reject(definite('QUORUM_UNAVAILABLE', 'the replicas are slow')),
  });
  return act().finally(restore);
}

/** Waits for the cleanup and the sweep. @returns a sentence for each root that was incomplete, and for each key with other pages. */
export async function problemsAtRest({
  cluster,
  leaks,
  problems,
}: Awaited<ReturnType<typeof recordRig>>): Promise<string[]> {
  const running = cluster.names.filter((name) => cluster.isRunning(name));
  await cluster.eventually(() => provisionalOn(cluster, running) === 0);
  for (let i = 0; i < 12 && leaks().length > 0; i++) await cluster.run(5000);
  return [...problems, ...leaks()];
}

/** After this long, the pages of a deleted record are freed. */
export const SWEPT_MS = 15_000;
