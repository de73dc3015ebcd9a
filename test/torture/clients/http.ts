/** An HTTP client that sends each request once, to the node that `pickAddress` names. */
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { messageOf } from '../../../src/base/errors.js';
import type { Outcome } from '../history.js';
import type { Command } from '../model.js';
import { type Client, errorOutcome, ok, REPLY_TIMEOUT_MS } from './client.js';

interface Route {
  readonly method: string;
  readonly suffix?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const ROUTES: Partial<Record<Command['kind'], Route>> = {
  get: { method: 'GET' },
  set: { method: 'PUT' },
  delete: { method: 'DELETE' },
  setIfAbsent: { method: 'PUT', headers: { 'if-none-match': '*' } },
  setIfPresent: { method: 'PUT', headers: { 'if-match': '*' } },
  increment: { method: 'POST', suffix: '/incr' },
};

export class HttpClient implements Client {
  readonly #pickAddress: () => string;
  readonly #agent = new Agent({ keepAlive: true });

  constructor(pickAddress: () => string) {
    this.#pickAddress = pickAddress;
  }

  supports(kind: Command['kind']): boolean {
    return kind in ROUTES;
  }

  async send(key: string, command: Command): Promise<Outcome> {
    let response: IncomingMessage;
    let body: string;
    try {
      response = await this.#request(key, command);
      body = await text(response);
    } catch (error) {
      return errorOutcome(command, messageOf(error), false);
    }
    return outcomeOf(command, response.statusCode!, body);
  }

  async close(): Promise<void> {
    this.#agent.destroy();
  }

  #request(key: string, command: Command): Promise<IncomingMessage> {
    const { method, suffix = '', headers = {} } = ROUTES[command.kind]!;
    const url = `http://${this.#pickAddress()}/v1/kv/${key}${suffix}`;
    const options = { method, headers, agent: this.#agent, signal: AbortSignal.timeout(REPLY_TIMEOUT_MS) };
    return new Promise((resolve, reject) => {
      request(url, options, resolve)
        .on('error', reject)
        .end('value' in command ? command.value : undefined);
    });
  }
}

function outcomeOf(command: Command, status: number, body: string): Outcome {
  if (status < 300)
    return ok(command.kind === 'get' ? body : command.kind === 'increment' ? Number(body) : true);
  if (status === 412) return ok(false);
  const { code, detail, definite } = JSON.parse(body) as { code: string; detail: string; definite: boolean };
  if (code === 'KEY_ABSENT') return ok(command.kind === 'get' ? null : true);
  return errorOutcome(command, `${status} ${code} ${detail}`, definite);
}
