/** An HTTP client that sends each request once, to the node that `pickAddress` names. */
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { messageOf } from '../../../src/base/errors.ts';
import type { RecordedTransaction } from '../../support/recorded-transaction.ts';
import { accessesOf, type Instruction, type Program } from '../../support/transaction-program.ts';
import type { Outcome } from '../history.ts';
import type { Command } from '../model.ts';
import { type Client, errorOutcome, ok } from './client.ts';

interface Route {
  readonly method: string;
  readonly suffix?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Problem {
  readonly code: string;
  readonly detail: string;
  readonly definite: boolean;
}

const ROUTES: Partial<Record<Command['kind'], Route>> = {
  get: { method: 'GET' },
  set: { method: 'PUT' },
  delete: { method: 'DELETE' },
  setIfAbsent: { method: 'PUT', headers: { 'if-none-match': '*' } },
  setIfPresent: { method: 'PUT', headers: { 'if-match': '*' } },
  increment: { method: 'POST', suffix: '/incr' },
};

const TRANSACTION: Route = { method: 'POST', headers: { 'content-type': 'application/json' } };

export class HttpClient implements Client {
  readonly #pickAddress: () => string;
  readonly #timeoutMs: number;
  readonly #agent = new Agent({ keepAlive: true });

  constructor(pickAddress: () => string, timeoutMs: number) {
    this.#pickAddress = pickAddress;
    this.#timeoutMs = timeoutMs;
  }

  supports(kind: Command['kind']): boolean {
    return kind in ROUTES;
  }

  async send(key: string, command: Command): Promise<Outcome> {
    let response: IncomingMessage;
    let body: string;
    try {
      const { suffix = '', ...route } = ROUTES[command.kind]!;
      response = await this.#request(
        `kv/${key}${suffix}`,
        route,
        'value' in command ? command.value : undefined,
      );
      body = await text(response);
    } catch (error) {
      return errorOutcome(command, messageOf(error), false);
    }
    return outcomeOf(command, response.statusCode!, body);
  }

  async transact(program: Program, record: RecordedTransaction): Promise<void> {
    let body: string;
    record.sending(accessesOf(program));
    try {
      const operations = program.map(operationOf);
      body = await text(await this.#request('txn', TRANSACTION, JSON.stringify({ operations })));
    } catch (error) {
      return record.failed(messageOf(error), false);
    }
    const reply = JSON.parse(body) as Problem | { results: { value?: string; length?: number }[] };
    if (!('results' in reply)) return record.failed(`${reply.code} ${reply.detail}`, reply.definite);
    const results = reply.results.map(({ value, length }) => value ?? length ?? '');
    record.succeeded(accessesOf(program, results));
  }

  async close(): Promise<void> {
    this.#agent.destroy();
  }

  #request(
    path: string,
    { method, headers = {} }: Route,
    body: string | undefined,
  ): Promise<IncomingMessage> {
    const url = `http://${this.#pickAddress()}/v1/${path}`;
    const options = { method, headers, agent: this.#agent, signal: AbortSignal.timeout(this.#timeoutMs) };
    return new Promise((resolve, reject) => {
      request(url, options, resolve).on('error', reject).end(body);
    });
  }
}

function operationOf({ kind, ...fields }: Instruction): object {
  if (!('ttlMs' in fields)) return { op: kind, ...fields };
  const { ttlMs, ...rest } = fields;
  return { op: kind, ...rest, ttl: `${ttlMs}ms` };
}

function outcomeOf(command: Command, status: number, body: string): Outcome {
  if (status < 300)
    return ok(command.kind === 'get' ? body : command.kind === 'increment' ? Number(body) : true);
  if (status === 412) return ok(false);
  const { code, detail, definite } = JSON.parse(body) as Problem;
  if (code === 'KEY_ABSENT') return ok(command.kind === 'get' ? null : true);
  return errorOutcome(command, `${status} ${code} ${detail}`, definite);
}
