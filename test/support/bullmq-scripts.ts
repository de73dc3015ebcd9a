/** BullMQ's real scripts on a virtual cluster, with the keys and arguments that the library gives them. */
import { createRequire } from 'node:module';
import { encodeBody } from '../../src/wire/body.ts';
import type { Cluster } from './cluster.ts';
import { encodeCommand, type RespClient } from './resp-client.ts';

type Word = string | Uint8Array;

const SCRIPTS: Record<string, { content: string }> = createRequire(import.meta.url)(
  'bullmq/dist/cjs/scripts',
);
const ADD_KEYS = 'wait paused meta id completed delayed active events marker'.split(' ');
const WORKER_KEYS = 'wait active prioritized events stalled limiter delayed paused meta pc'.split(' ');
const WORKER = { token: 'token', lockDuration: 30_000 };

export class ScriptedQueue {
  readonly #cluster: Cluster;
  readonly #client: RespClient;
  readonly #name: string;
  readonly #prefix: string;
  readonly #send: RespClient['run'];

  /** @param send runs a script. By default, up to 50 ms pass after its reply. */
  constructor(cluster: Cluster, client: RespClient, name: string, send = client.run.bind(client)) {
    this.#send = send;
    this.#cluster = cluster;
    this.#client = client;
    this.#name = name;
    this.#prefix = `${name}:`;
  }

  /** Stores delayed jobs that are due. Those with odd ids have a priority. */
  async fillDelayed(count: number): Promise<void> {
    const source = `for id = 1, ${count} do
      redis.call('hset', ARGV[1] .. id, 'data', '{}', 'delay', 1, 'priority', id % 2)
      redis.call('zadd', ARGV[1] .. 'delayed', id, id)
    end`;
    await this.#cluster.eventually(
      async () => (await this.#client.run('EVAL', source, '0', this.#prefix)) === '$-1',
    );
  }

  add(): Promise<string> {
    const args = encodeBody([this.#prefix, '', 'job', 1] as never);
    return this.#run('addStandardJob', ADD_KEYS, args, '{}', encodeBody({}));
  }

  /** Promotes the due jobs, and starts one. */
  fetch(): Promise<string> {
    return this.#run('moveToActive', [...WORKER_KEYS, 'marker'], this.#prefix, '1', encodeBody(WORKER));
  }

  /** Also starts the next job. */
  complete(id: number): Promise<string> {
    const keys = [...WORKER_KEYS, 'completed', `${id}`, 'metrics:completed', 'marker'];
    const options = encodeBody({ ...WORKER, keepJobs: { count: -1 }, attempts: 0, maxMetricsSize: '' });
    const args = [`${id}`, '1', 'returnvalue', 'null', 'completed', '1', this.#prefix, options, ''];
    return this.#run('moveToFinished', keys, ...args);
  }

  async obliterate(count: number): Promise<string> {
    await this.#client.run('HSET', `${this.#prefix}meta`, 'paused', '1');
    return this.#run('obliterate', ['meta', ''], `${count}`, 'force');
  }

  /** Adds a parent and its children in one MULTI. @returns the reply to EXEC. */
  async addFlow(childCount: number): Promise<string> {
    const [client, prefix] = [this.#client, this.#prefix];
    const sha = JSON.parse(await client.run('SCRIPT', 'LOAD', SCRIPTS.addStandardJob!.content));
    const parent = [
      `${prefix}parent`,
      `${prefix}parent:dependencies`,
      { id: 'parent', queueKey: this.#name },
    ];
    const children = Array.from({ length: childCount }, (_, id) => {
      const args = encodeBody([prefix, `child${id}`, 'job', 1, ...parent] as never);
      return ['EVALSHA', sha, ...this.#keys(ADD_KEYS), args, '{}', encodeBody({ parent: parent[2] })];
    });
    const commands = [['MULTI'], ['HSET', `${prefix}parent`, 'name', 'job'], ...children, ['EXEC']];
    client.replies.length = 0;
    client.send(Buffer.concat(commands.map(encodeCommand)));
    await this.#cluster.eventually(() => client.replies.length === commands.length);
    return client.replies.at(-1)!;
  }

  #run(script: string, keys: readonly string[], ...args: Word[]): Promise<string> {
    return this.#send('EVAL', SCRIPTS[script]!.content, ...this.#keys(keys), ...args);
  }

  #keys(keys: readonly string[]): string[] {
    return [`${keys.length}`, ...keys.map((key) => this.#prefix + key)];
  }
}
