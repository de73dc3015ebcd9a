/** Redis commands over the HTTP API. Arguments and replies travel in base64, so they can have any bytes. */
import { fromBase64, toBase64 } from '../format.ts';
import { redisError } from './api-error.ts';
import { type RequestOptions, requestJson, requestJsonUpTo } from './client.ts';

export type Command = readonly (string | number | Uint8Array)[];

interface Result {
  readonly result?: unknown;
  readonly error?: string;
}

const encoder = new TextEncoder();

/** The caller states the type of a reply, in which every string is a `Uint8Array`. All methods can throw an `ApiError`. */
export class Redis {
  readonly #options: RequestOptions;

  constructor(db: number, signal?: AbortSignal) {
    this.#options = {
      method: 'POST',
      query: { db, base64: '' },
      headers: { 'Upstash-Encoding': 'base64' },
      ...(signal && { signal }),
    };
  }

  async run<T>(...command: Command): Promise<T> {
    return (await this.runAll<T>([command]))[0]!;
  }

  /** Runs a pipeline. */
  async runAll<T>(commands: readonly Command[]): Promise<T[]> {
    if (commands.length === 0) return [];
    const options = { ...this.#options, json: commands.map(encode) };
    return (await requestJson<Result[]>('redis/pipeline', options)).map(replyOf<T>);
  }

  /** Undefined if the response exceeds `bytesMax`. */
  async runUpTo<T>(bytesMax: number, command: Command): Promise<T | undefined> {
    const result = await requestJsonUpTo<Result>(bytesMax, 'redis', {
      ...this.#options,
      json: encode(command),
    });
    return result && replyOf<T>(result);
  }
}

/** The names and values of a flat reply, such as that of HGETALL. */
export function pairsOf<T>(items: readonly T[]): [T, T][] {
  return Array.from({ length: items.length / 2 }, (_, i) => [items[2 * i]!, items[2 * i + 1]!]);
}

function encode(command: Command): string[] {
  return command.map((word) => toBase64(word instanceof Uint8Array ? word : encoder.encode(String(word))));
}

function replyOf<T>({ result, error }: Result): T {
  if (error !== undefined) throw redisError(400, error);
  return decode(result) as T;
}

function decode(result: unknown): unknown {
  if (result === 'OK') return encoder.encode(result);
  if (typeof result === 'string') return fromBase64(result);
  return Array.isArray(result) ? result.map(decode) : result;
}
