/** Blocking commands on the sessions of a virtual cluster. Replies are shown as their strings, separated by spaces. */

import { latin1, latin1Bytes } from '../../../../src/base/bytes.ts';
import type { KvError } from '../../../../src/base/errors.ts';
import type { Blocked } from '../../../../src/features/notify/blocking/waiter.ts';
import { COLLECTION_COMMANDS } from '../../../../src/ops/collections/all.ts';
import type { Service } from '../../../../src/service/service.ts';
import type { ServiceSession } from '../../../../src/service/session.ts';
import { Cluster, type ClusterOptions } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { hostOf } from '../../../support/sessions.ts';
import { sessionAt } from '../../../support/watch-recorder.ts';

export class Waiting {
  /** An error shows its code. */
  text = 'waiting';
  error: KvError | undefined;
  readonly ended: Promise<string>;
  readonly cancel: Blocked['cancel'];

  constructor(session: ServiceSession, line: string) {
    const [name, ...args] = line.split(' ');
    const command = COLLECTION_COMMANDS.get(name)!;
    const blocked = hostOf(session).notify.block(session, {
      command,
      args: args.map(latin1Bytes),
      protocol: 2,
    })!;
    this.cancel = (reason) => blocked.cancel(reason);
    this.ended = this.#follow(blocked);
  }

  async #follow({ reply }: Blocked): Promise<string> {
    try {
      this.text = stringsOf(await reply).join(' ') || 'nil';
    } catch (error) {
      this.error = error as KvError;
      this.text = this.error.code;
    }
    return this.text;
  }
}

export class Rig {
  readonly cluster: Cluster;
  readonly #client: RespClient;

  private constructor(cluster: Cluster, client: RespClient) {
    this.cluster = cluster;
    this.#client = client;
  }

  static async formed(options?: ClusterOptions): Promise<Rig> {
    const cluster = await Cluster.formed(options);
    return new Rig(cluster, await RespClient.connect(cluster, 'b'));
  }

  blocking(node = 'a') {
    return this.cluster.machine(node).node!.host!.notify.blocking;
  }

  service(node = 'a'): Service {
    return this.cluster.machine(node).node!.host!.service;
  }

  start(line: string, node = 'a'): Waiting {
    return new Waiting(sessionAt(this.cluster, node), line);
  }

  /** Starts commands on node a, and lets them come to rest. */
  async block(...lines: string[]): Promise<Waiting[]> {
    const all = lines.map((line) => this.start(line));
    await this.cluster.run(100);
    return all;
  }

  /** Runs Redis commands on node b, and lets the waiters react. */
  async write(...lines: string[]): Promise<void> {
    const error = (await this.#client.lines(...lines)).find((reply) => reply.startsWith('-'));
    if (error !== undefined) throw new Error(error);
    await this.cluster.run(100);
  }

  /** The strings in the reply to a read of one collection. */
  async read(line: string): Promise<string[]> {
    const [name, key, ...args] = line.split(' ');
    const { collections } = this.service('b');
    const operation = collections.commandOperation(COLLECTION_COMMANDS.get(name)!, args.map(latin1Bytes), 2);
    const { result } = await this.cluster.until(
      sessionAt(this.cluster, 'b').execute(latin1Bytes(key!), operation),
    );
    return stringsOf(result.reply);
  }
}

export function textsOf(all: readonly Waiting[]): string[] {
  return all.map(({ text }) => text);
}

function stringsOf(reply: Uint8Array): string[] {
  return latin1(reply)
    .split('\r\n')
    .filter((line) => /^[^*$]/.test(line));
}
