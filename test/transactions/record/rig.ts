/** A transaction with every kind of write, on a cluster in which all records are paged. Node `a` coordinates it. */
import { Collection } from '../../../src/collections/collection.js';
import type { NodeOptions } from '../../../src/node/options.js';
import { show } from '../../clients/resp-reply.js';
import { patch } from '../../simulation/planted/planted-bug.js';
import { addressOf, Cluster } from '../../support/cluster.js';
import { PageAudit } from '../../support/page-audit.js';
import { RespClient } from '../../support/resp-client.js';
import { numbers } from '../pages/rig.js';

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

export async function recordRig(options: Partial<NodeOptions> = {}, seed = 1) {
  const cluster = new Cluster({
    seed,
    nodes: [...'abcd'],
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
    pagesDeleted: () => [...audits.values()].reduce((sum, { deletedPages }) => sum + deletedPages, 0),
  };
}

/** @param values as a `BackupClient` returns them. */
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
  const stop = patch(target, {
    async [name](...args: never[]) {
      if (calls++ >= passing) await resumed;
      return method.apply(this, args);
    },
  } as never);
  return { isReached: () => calls > passing, stop, resume };
}
