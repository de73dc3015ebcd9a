/** HTTP on the nodes of a virtual cluster, without a server: requests are calls, and time is the cluster's. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CONSOLE_FOLDER } from '../../../cli/console-folder.ts';
import { KvError } from '../../../src/base/errors.ts';
import { HttpGateway } from '../../../src/gateway/http/gateway.ts';
import type { HttpRequest } from '../../../src/ports/http.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { requireDocumented } from './documented.ts';

export interface Asked {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  /** Only the first piece of the answer is waited for. */
  readonly isEndless?: boolean;
}

export interface Answered {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  readonly text: string;
  /** The body as JSON. */
  json(): Record<string, unknown>;
}

export class HttpRig {
  readonly cluster: Cluster;
  /** Lines that the gateways have logged as errors. */
  readonly defects: string[] = [];
  readonly #gateways = new Map<string, HttpGateway>();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async formed(options?: ClusterOptions): Promise<HttpRig> {
    return new HttpRig(await Cluster.formed(options));
  }

  gateway(name: string): HttpGateway {
    const known = this.#gateways.get(name);
    if (known !== undefined) return known;
    const nothing = (): void => {};
    const error = (message: string, fields?: object) =>
      void this.defects.push(`${message} ${JSON.stringify(fields)}`);
    const gateway = new HttpGateway({
      host: () => this.cluster.machine(name).node?.host,
      addresses: ['Known.example:8400'],
      // The virtual clock would not wait for an asynchronous read.
      consoleFiles: { readGzipped: async (file) => readFileSync(join(CONSOLE_FOLDER, `${file}.gz`)) },
      log: { level: 'info', debug: nothing, info: nothing, warn: nothing, audit: nothing, error },
    });
    this.#gateways.set(name, gateway);
    return gateway;
  }

  /** Asks the first node, as `PUT /v1/kv/a`. */
  ask(line: string, asked?: Asked): Promise<Answered> {
    return this.askNode(this.cluster.names[0]!, line, asked);
  }

  askNode(name: string, line: string, asked?: Asked): Promise<Answered> {
    return this.cluster.until(answerOf(this.gateway(name), line, asked));
  }
}

/** As a server would ask, and collect the answer. @throws Error for one that the OpenAPI document does not have. */
export async function answerOf(gateway: HttpGateway, line: string, asked: Asked = {}): Promise<Answered> {
  const [method = '', target = ''] = line.split(' ');
  const bytes = Buffer.from(asked.body ?? '');
  const request: HttpRequest = {
    method,
    target,
    headers: { host: '127.0.0.1:8400', ...asked.headers },
    remote: '127.0.0.1:50000',
    client: new TestHttpClient(),
    readBody: async (bytesMax) => {
      if (bytes.length > bytesMax) throw new KvError('TOO_LARGE', 'too large', { definite: true });
      return bytes;
    },
  };
  const answer = await gateway.onRequest(request);
  requireDocumented(method, target, answer);
  const { status, headers, body } = answer;
  const chunks: Uint8Array[] = [];
  if (body instanceof Uint8Array) chunks.push(body);
  else
    for await (const chunk of body) {
      chunks.push(chunk);
      if (asked.isEndless) break;
    }
  request.client.disconnect();
  const whole = Buffer.concat(chunks);
  const text = whole.toString();
  return { status, headers, body: whole, text, json: () => JSON.parse(text) };
}
