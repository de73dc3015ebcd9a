/** Transfers between a few accounts by Redis clients on every node, as MULTI and as scripts, while the nodes restart. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import { messageOf } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { encodeCommand, RespClient } from '../clients/resp-client.ts';
import { show } from '../clients/resp-reply.ts';
import { until } from './program.ts';

const ACCOUNTS = ['account:0', 'account:1', 'account:2'];
/** Per client and stage. */
const STAGE_COMMITS = 5;
const RETRY_MS = 50;

const scriptOn = (keys: string) =>
  `return { redis.call('decr', ${keys}[1]), redis.call('incr', ${keys}[2]), redis.call('incr', ${keys}[3]) }`;

/** A transfer also increments its client's counter, because the total would not show a lost or repeated one. */
type Form = (from: string, to: string, counter: string) => string[][];

const FORMS: readonly Form[] = [
  (from, to, counter) => [['MULTI'], ['DECR', from], ['INCR', to], ['INCR', counter], ['EXEC']],
  (...keys) => [['EVAL', scriptOn('KEYS'), '3', ...keys]],
  (...keys) => [['EVAL', scriptOn('ARGV'), '0', ...keys]],
];

export class TransferLoad {
  readonly #clients: TransferClient[];
  readonly #running: Promise<unknown>;
  #isStopping = false;

  constructor(t: Test, addresses: readonly string[]) {
    this.#clients = addresses.flatMap((address, i) =>
      FORMS.map((form, j) => new TransferClient(address, form, i * FORMS.length + j)),
    );
    this.#running = Promise.all(this.#clients.map((client) => this.#run(client)));
    t.teardown(() => this.#stop());
  }

  async verify(t: Test): Promise<void> {
    await this.#stop();
    const clients = this.#clients;
    for (const client of clients)
      await until('the final audit', () => client.audit()).finally(() => client.close());
    t.comment(`transfers per client: ${clients.map(({ commits }) => commits)}`);
    t.strictSame(
      clients.flatMap(({ violations }) => violations.slice(0, 3)),
      [],
      'the total never changes, and no transfer is lost or repeated',
    );
  }

  /** Waits until every client has committed more transfers. */
  async progress(): Promise<void> {
    const goals = this.#clients.map(({ commits }) => commits + STAGE_COMMITS);
    await until('every client commits transfers', () => {
      const behind = this.#clients.find(({ commits }, i) => commits < goals[i]!);
      if (behind !== undefined) throw new Error(behind.lastError);
      return true;
    });
  }

  async #run(client: TransferClient): Promise<void> {
    while (!this.#isStopping) {
      if (!(await client.transfer())) await sleep(RETRY_MS);
      else if (client.commits % STAGE_COMMITS === 0) await client.audit();
    }
    client.close();
  }

  async #stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
  }
}

class TransferClient {
  commits = 0;
  lastError = 'no error';
  readonly violations: string[] = [];
  readonly #address: string;
  readonly #form: Form;
  readonly #counter: string;
  readonly #random: SeededRandom;
  #connection: RespClient | undefined;
  #indeterminate = 0;

  constructor(address: string, form: Form, id: number) {
    this.#address = address;
    this.#form = form;
    this.#counter = `transfers:${id}`;
    this.#random = new SeededRandom(id);
  }

  /** @returns whether it is known to have committed. */
  async transfer(): Promise<boolean> {
    const from = this.#random.below(ACCOUNTS.length);
    const to = (from + 1 + this.#random.below(ACCOUNTS.length - 1)) % ACCOUNTS.length;
    const reply = await this.#send(this.#form(ACCOUNTS[from]!, ACCOUNTS[to]!, this.#counter));
    const hasCommitted = reply.startsWith('[');
    if (hasCommitted) this.commits++;
    else this.lastError = `${this.#counter}: ${reply}`;
    if (reply.includes('may have happened')) this.#indeterminate++;
    return hasCommitted;
  }

  /** @returns whether the keys could be read. */
  async audit(): Promise<boolean> {
    const reply = await this.#send([['MGET', this.#counter, ...ACCOUNTS]]);
    if (!reply.startsWith('[')) return false;
    const [count, ...balances] = reply.split(',').map((item) => Number(/"(.*)"/.exec(item)?.[1] ?? 0));
    if (balances.reduce((sum, each) => sum + each) !== 0)
      this.violations.push(`the balances are ${balances}`);
    const [min, max] = [this.commits, this.commits + this.#indeterminate];
    if (!(count! >= min && count! <= max))
      this.violations.push(`${this.#counter} is ${count}, not ${min} to ${max}`);
    return true;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  /** The last reply, or an error reply if the connection fails. */
  async #send(commands: readonly string[][]): Promise<string> {
    try {
      this.#connection ??= await RespClient.connect(this.#address);
      this.#connection.send(Buffer.concat(commands.map((words) => encodeCommand(words))));
      return show((await this.#connection.replies(commands.length)).at(-1)!);
    } catch (error) {
      const wasSent = this.#connection !== undefined;
      this.close();
      return `-${messageOf(error)}${wasSent ? '; it may have happened' : ''}`;
    }
  }
}
