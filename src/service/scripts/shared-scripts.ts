/**
 * Makes the script caches of the members act as one, through the peer RPC SCRIPTS. Scripts are not stored: as with Redis,
 * a client that gets NOSCRIPT sends the source again.
 */
import { definite } from '../../base/errors.js';
import { type Body, bytesField, stringField } from '../../wire/body.js';
import { SCRIPTS } from '../../wire/message-type.js';
import { type CachedScript, SCRIPT_BYTES_MAX, ScriptCache } from './script-cache.js';

/** A stalled member delays a load or a miss by this much. */
const TIMEOUT_MS = 1000;
const FLUSH_TIMEOUT_MS = 5000;
const SHA = /^[0-9a-f]{40}$/;

export interface ScriptPeer {
  readonly name: string;
  call(type: typeof SCRIPTS, body: Body, timeoutMs: number): Promise<Body>;
}

export interface SharedScriptsOptions {
  /** The other live members; none below the feature level that has SCRIPTS. */
  readonly peers: () => readonly ScriptPeer[];
  /** The SHA-1 in lower-case hex. */
  readonly shaOf: (source: Uint8Array) => string;
}

export class SharedScripts {
  readonly cache = new ScriptCache();
  readonly #shaOf: SharedScriptsOptions['shaOf'];
  readonly #peers: SharedScriptsOptions['peers'];

  constructor({ peers, shaOf }: SharedScriptsOptions) {
    this.#peers = peers;
    this.#shaOf = shaOf;
  }

  /** Adds a script on all live members. One that misses it fetches it when it needs it. */
  async load(script: CachedScript): Promise<void> {
    const { source } = script;
    this.cache.add(script, 'loaded');
    await Promise.allSettled(
      this.#peers().map((peer) => peer.call(SCRIPTS, { step: 'store', source }, TIMEOUT_MS)),
    );
  }

  /** The script, from this node or from the first peer that has it. */
  async find(sha: string): Promise<CachedScript | undefined> {
    const own = this.cache.get(sha);
    if (own !== undefined || !SHA.test(sha)) return own;
    const { generation } = this.cache;
    const script = await Promise.any(this.#peers().map((peer) => this.#fetch(peer, sha))).catch(
      () => undefined,
    );
    // A reply that a flush has overtaken must not bring the script back.
    if (script !== undefined && generation === this.cache.generation) this.cache.add(script, 'loaded');
    return script;
  }

  /** Empties the caches of all live members. @throws KvError if one does not confirm it. */
  async flush(): Promise<void> {
    const peers = this.#peers();
    this.cache.flush();
    const replies = await Promise.allSettled(
      peers.map((peer) => peer.call(SCRIPTS, { step: 'flush' }, FLUSH_TIMEOUT_MS)),
    );
    const names = peers.filter((_, i) => replies[i]!.status === 'rejected').map(({ name }) => name);
    if (names.length > 0)
      throw definite('QUORUM_TIMEOUT', `${names.join(', ')} may still have scripts; send SCRIPT FLUSH again`);
  }

  /** Handles SCRIPTS. */
  async onRequest(body: Body): Promise<Body> {
    const [sha, source] = [stringField(body, 'sha'), sourceIn(body)];
    if (body.step === 'fetch' && sha !== undefined) {
      const own = this.cache.get(sha);
      return own === undefined ? {} : { source: own.source };
    }
    if (body.step === 'store' && source !== undefined)
      this.cache.add({ sha: this.#shaOf(source), source }, 'loaded');
    else if (body.step === 'flush') this.cache.flush();
    else throw definite('BAD_REQUEST', 'malformed SCRIPTS');
    return {};
  }

  async #fetch(peer: ScriptPeer, sha: string): Promise<CachedScript> {
    const source = sourceIn(await peer.call(SCRIPTS, { step: 'fetch', sha }, TIMEOUT_MS));
    if (source === undefined || this.#shaOf(source) !== sha) throw new Error(`${peer.name} lacks the script`);
    return { sha, source };
  }
}

function sourceIn(body: Body): Uint8Array | undefined {
  const source = bytesField(body, 'source');
  return source === undefined || source.length > SCRIPT_BYTES_MAX ? undefined : source;
}
