/**
 * Makes the script caches of the members act as one, through the peer RPC SCRIPTS. Scripts are not stored: as with Redis,
 * a client that gets NOSCRIPT sends the source again.
 */

import { definite } from '../../base/errors.ts';
import type { AskedMember, Stragglers } from '../../replication/stragglers.ts';
import { handle, peerRpc, type ReplyOf, type RequestOf, type RpcPeer } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { type CachedScript, SCRIPT_BYTES_MAX, ScriptCache } from './script-cache.ts';

const TIMEOUT_MS = 1000;
const FLUSH_TIMEOUT_MS = 5000;
const SHA = /^[0-9a-f]{40}$/;

const scriptSource = s.where(s.bytes, ({ length }) => length <= SCRIPT_BYTES_MAX);

export const SCRIPTS = peerRpc('SCRIPTS', 0x76, {
  request: s.steps({ store: { source: scriptSource }, fetch: { sha: s.string }, flush: {} }),
  reply: s.map({ source: s.lenient(scriptSource) }),
});

export interface ScriptPeer extends RpcPeer, AskedMember {
  readonly name: string;
}

export interface SharedScriptsOptions {
  /** The other live members. */
  readonly peers: () => readonly ScriptPeer[];
  readonly stragglers: Stragglers;
  /** The SHA-1 in lower-case hex. */
  readonly shaOf: (source: Uint8Array) => string;
}

export class SharedScripts {
  readonly handlers = [handle(SCRIPTS, (request) => this.onRequest(request))];
  readonly cache = new ScriptCache();
  readonly #shaOf: SharedScriptsOptions['shaOf'];
  readonly #peers: SharedScriptsOptions['peers'];
  readonly #stragglers: Stragglers;

  constructor({ peers, stragglers, shaOf }: SharedScriptsOptions) {
    this.#stragglers = stragglers;
    this.#peers = peers;
    this.#shaOf = shaOf;
  }

  /** Adds a script on all live members. One that misses it fetches it when it needs it. */
  async load(script: CachedScript): Promise<void> {
    const { source } = script;
    this.cache.add(script, 'loaded');
    await this.#stragglers.askAll(this.#peers(), (peer) =>
      peer.call(SCRIPTS, { step: 'store', source }, TIMEOUT_MS).catch(() => {}),
    );
  }

  /** The script, from this node or from the first peer that has it. */
  async find(sha: string): Promise<CachedScript | undefined> {
    const own = this.cache.get(sha);
    if (own !== undefined || !SHA.test(sha)) return own;
    const { generation } = this.cache;
    const script = await new Promise<CachedScript | undefined>((resolve, reject) => {
      const ask = (peer: ScriptPeer) => this.#fetch(peer, sha).then(resolve, () => {});
      this.#stragglers.askAll(this.#peers(), ask).then(() => resolve(undefined), reject);
    });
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

  async onRequest(request: RequestOf<typeof SCRIPTS>): Promise<ReplyOf<typeof SCRIPTS>> {
    if (request.step === 'fetch') return { source: this.cache.get(request.sha)?.source };
    if (request.step === 'flush') this.cache.flush();
    else this.cache.add({ sha: this.#shaOf(request.source), source: request.source }, 'loaded');
    return {};
  }

  async #fetch(peer: ScriptPeer, sha: string): Promise<CachedScript> {
    const { source } = await peer.call(SCRIPTS, { step: 'fetch', sha }, TIMEOUT_MS);
    if (source === undefined || this.#shaOf(source) !== sha) throw new Error(`${peer.name} lacks the script`);
    return { sha, source };
  }
}
