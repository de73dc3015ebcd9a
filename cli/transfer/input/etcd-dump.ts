/**
 * Reads the output of `etcdctl get -w json` or of etcd's `/v3/kv/range`: one response, or several in a row.
 *
 *     {"header":{…},"kvs":[{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"Yg==","lease":7}],"count":1}
 *
 * etcd omits every field that is empty, zero or false, and its HTTP API writes numbers as strings. A response is one line
 * of any length, so only one key is held in memory, and whether the dump is complete is known only at its end.
 */
import { formatCount, plural } from '../../../src/base/quantity.ts';
import { shortKey } from '../../text/byte-encoding.ts';
import { quoted } from '../record-fields.ts';
import { etcdItem } from './etcd-key.ts';
import type { Item } from './item.ts';
import { type Part, readParts } from './json-parts.ts';

const DUMP_ADVICE = 'import the unchanged output of "etcdctl get --prefix PREFIX -w json"';

interface Response {
  /** The number of keys in the requested range, including those beyond a limit. */
  count: number;
  /** Whether a limit cut the response. */
  hasMore: boolean;
  /** The number of keys in the response; undefined without `kvs`. */
  keys: number | undefined;
  firstKey: Uint8Array | undefined;
  lastKey: Uint8Array | undefined;
}

/** @throws Error, after the keys before it, if the input is not a dump of etcd or is incomplete. */
export async function* readEtcdDump(
  chunks: AsyncIterable<Uint8Array>,
  { recordBytesMax, note }: { recordBytesMax: number; note: (line: string) => void },
): AsyncGenerator<Item> {
  const dump = new EtcdDump();
  try {
    for await (const part of readParts(chunks, 'objects', recordBytesMax)) {
      if (part.role === 'element') yield dump.onKey(part.bytes);
      else if (part.role === 'end') dump.onResponseEnd();
      else dump.onMember(part);
    }
  } catch (error) {
    throw dump.located(error);
  } finally {
    // A dump of empty values, such as etcd's locks, is byte for byte the same as one made with --keys-only.
    if (dump.hasOnlyEmptyValues)
      note('every value is empty; if the dump was made with --keys-only, import one made without it');
  }
  dump.checkComplete();
}

class EtcdDump {
  #response = emptyResponse();
  #previous: Response | undefined;
  #keys = 0;
  #lastKey: Uint8Array | undefined;
  #hasValue = false;
  /** The first sign that keys are missing between two responses. */
  #gap: string | undefined;

  get hasOnlyEmptyValues(): boolean {
    return this.#keys > 0 && !this.#hasValue;
  }

  onKey(bytes: Uint8Array | undefined): Item {
    const item = etcdItem(this.#keys + 1, bytes);
    const response = this.#response;
    this.#keys += 1;
    this.#lastKey = item.key ?? this.#lastKey;
    this.#hasValue ||= item.record instanceof Error || (item.record.value as Uint8Array).length > 0;
    response.keys = (response.keys ?? 0) + 1;
    response.firstKey ??= item.key;
    response.lastKey = item.key;
    return item;
  }

  onMember({ role, bytes }: Part): void {
    const text = bytes === undefined ? '…' : Buffer.from(bytes).toString().trim();
    // Concatenated files may each start with a byte-order mark, which `trim` removes.
    if (text === '') return;
    const [name, content] = memberOf(role === 'array' ? `${text}[]` : text);
    if (name === 'kvs' && (role === 'array' || content === null)) this.#response.keys ??= 0;
    else if (name === 'count' && role === 'member') this.#response.count = Number(content);
    else if (name === 'more' && role === 'member') this.#response.hasMore = Boolean(content);
    else if (name.toLowerCase() !== 'header' || role === 'array')
      throw new Error(`${quoted(name)} is not a field of a response to "get"; ${DUMP_ADVICE}`);
  }

  onResponseEnd(): void {
    const [previous, response] = [this.#previous, this.#response];
    if (response.keys === undefined && response.count > 0)
      throw new Error(
        `etcd counted ${plural(response.count, 'key')} but returned none; dump them without --count-only`,
      );
    if (previous?.hasMore) this.#gap ??= gapBetween(previous, response);
    this.#previous = response;
    this.#response = emptyResponse();
  }

  checkComplete(): void {
    if (this.#gap !== undefined) throw new Error(this.#gap);
    if (!this.#previous?.hasMore) return;
    throw new Error(
      `the dump is incomplete: etcd has more keys${after(this.#lastKey)} ("more":true); ` +
        'dump them without --limit, or append the remaining pages',
    );
  }

  /** Adds the last key to an error of the input, because a line number would not locate it. */
  located(error: unknown): unknown {
    if (this.#lastKey === undefined || !(error instanceof Error) || 'code' in error) return error;
    return new Error(`after record ${this.#keys}, key ${shortKey(this.#lastKey)}: ${error.message}`, {
      cause: error,
    });
  }
}

function emptyResponse(): Response {
  return { count: 0, hasMore: false, keys: undefined, firstKey: undefined, lastKey: undefined };
}

function memberOf(text: string): [name: string, content: unknown] {
  try {
    return Object.entries(JSON.parse(`{${text}}`) as object)[0]!;
  } catch (error) {
    throw new Error(`${quoted(text)} is not JSON; ${DUMP_ADVICE}`, { cause: error });
  }
}

/** The page that continues a cut response counts exactly the keys that remained. It may repeat the last key. */
function gapBetween({ count, keys = 0, lastKey }: Response, next: Response): string | undefined {
  const isRepeated = lastKey && next.firstKey && Buffer.compare(lastKey, next.firstKey) === 0;
  const [remaining, counted] = [count - keys, next.count - (isRepeated ? 1 : 0)];
  if (remaining === counted) return undefined;
  return (
    `the dump may be incomplete: etcd had ${plural(remaining, 'more key')}${after(lastKey)}, but the next response ` +
    `counts ${formatCount(counted)}; dump every page, with the same --rev and the same end of the range`
  );
}

function after(key: Uint8Array | undefined): string {
  return key === undefined ? '' : ` after ${shortKey(key)}`;
}
