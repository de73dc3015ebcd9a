/**
 * How a node becomes a member, and how one that lost its data is let in again. Any member takes the question, at any time: the
 * newcomer coordinates at once, and gets its share of the data from then on (`next-step.ts`).
 *
 * A node that comes back under its name without its data takes its own place, once nobody reaches the one that it was: it must sync
 * before it has a vote (`replication/recovery/replica-recovery.ts`).
 */
import { definite, type KvError, messageOf } from '../base/errors.js';
import { type Body, mapField, stringField } from '../wire/body.js';
import { CONFIG_PULL } from '../wire/message-type.js';
import { type Agreement, changing, type MemberCalls } from './agreement.js';
import { type AskedChange, askedChange, imaginedJoin } from './asked-changes.js';
import { join, replaceLost } from './changes.js';
import { type ClusterConfig, type Member, memberNamed, parseConfig, parseMember } from './cluster-config.js';
import type { ClusterState } from './cluster-state.js';
import { featureLevelOf, parseSupport, supportProblem } from './feature-level.js';

export interface AdmissionOptions {
  readonly name: string;
  readonly state: ClusterState;
  readonly agreement: Agreement;
  readonly members: MemberCalls;
  /** Whether the failure detector, and so any member, still hears of this one. */
  readonly isHeardOf: (name: string) => boolean;
  /** What whoever listens at an address says of itself. Rejects when nobody answers there. */
  readonly statusAt: (address: string) => Promise<Body>;
  /** @throws KvError when without these members some slot has too few replicas left that know what it holds. */
  readonly requireCopies: (without: readonly string[]) => void;
  /** Rejects when somebody may still have to get back from these members what it has lost. */
  readonly requireVotes: (without: readonly string[]) => Promise<void>;
}

const PROBE_TIMEOUT_MS = 1000;

export class Admission {
  readonly #options: AdmissionOptions;
  /** Members that are gone for good, by name: another node has come in the place of this identity. */
  readonly #lost = new Map<string, string>();

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /** A node asks to join. Resolves with `{ config }` that includes it. */
  async onJoin(body: Body): Promise<Body> {
    const { state, agreement } = this.#options;
    if (state.config === undefined) throw changing('this node is itself still joining');
    const member = parseMember(mapField(body, 'member'));
    if (member === undefined) throw definite('BAD_REQUEST', 'a malformed JOIN: its member is not valid');
    const { featureLevelMax } = parseSupport(body);
    requireLevel(state.config, member, featureLevelMax);
    const known = memberNamed(state.config, member.name);
    // Whose place it wants. Its question may be late, and that place another one's by the time that it is decided.
    const replaces = stringField(body, 'replaces') ?? known?.identity ?? '';
    const isLost = known !== undefined && known.identity !== member.identity;
    if (isLost) {
      await this.#requireGone(known);
      this.#lost.set(known.name, known.identity);
    }
    if (known?.address !== member.address) await this.#requireReachable(member);
    const admit = (config: ClusterConfig): ClusterConfig => {
      // The level may have risen since the check above.
      requireLevel(config, member, featureLevelMax);
      return admitted(config, member, replaces);
    };
    return { config: await agreement.change(admit, this.#gone(state.config)) };
  }

  /** An operator asks for a change. Resolves with `{ epoch }` of the configuration in which it is wanted. */
  async onChange(body: Body): Promise<Body> {
    const { change, dead } = this.#checked(body);
    const { state, agreement, requireVotes } = this.#options;
    if (dead.length > 0 && body.acceptLoss !== true) await requireVotes(dead);
    const gone = dead.flatMap((name) => (state.config && memberNamed(state.config, name)) ?? []);
    const { epoch } = await agreement.change((config, isOffered) => {
      requireStillGone(config, gone);
      return change(config, isOffered);
    }, gone);
    return { epoch };
  }

  /** What would follow on this configuration. @throws KvError for what {@link onChange} would refuse. */
  imagine(body: Body, config: ClusterConfig): ClusterConfig {
    return body.change === 'join' ? imaginedJoin(body)(config) : this.#checked(body).change(config);
  }

  #checked(body: Body): AskedChange {
    const { state, requireCopies } = this.#options;
    const asked = askedChange(body);
    const { dead, giving } = asked;
    const isKnown = (name: string): boolean =>
      state.config !== undefined && memberNamed(state.config, name) !== undefined;
    const running = dead.find((name) => this.#isRunning(name));
    if (running !== undefined) throw definite('BAD_REQUEST', `${running} is running: have it leave instead`);
    const absent = giving.find((name) => isKnown(name) && !this.#isRunning(name));
    if (absent !== undefined) {
      const advice = 'start it again, or remove it if it is gone for good';
      throw definite(
        'BAD_REQUEST',
        `${absent} does not answer, and has to give away what it holds: ${advice}`,
      );
    }
    if (dead.length > 0 && body.acceptLoss !== true) requireCopies(dead);
    return asked;
  }

  #isRunning(name: string): boolean {
    const { name: own, isHeardOf, members } = this.#options;
    return name === own || isHeardOf(name) || members.connection(name) !== 'down';
  }

  #gone({ members }: ClusterConfig): readonly Member[] {
    return members.filter(({ name, identity }) => this.#lost.get(name) === identity);
  }

  /** Takes over a configuration that a member sends, if it is newer. */
  async onConfig(body: Body): Promise<Body> {
    const config = parseConfig(mapField(body, 'config'));
    if (config === undefined) throw definite('BAD_REQUEST', 'a malformed configuration');
    await this.#options.state.adopt(config);
    return { epoch: this.#options.state.epoch };
  }

  /**
   * The others would wait for ever for a member that they cannot reach. It may be the network of a moment, so the node goes on asking,
   * and says why it waits.
   * @throws KvError `CONFIG_CHANGING`.
   */
  async #requireReachable({ name, address }: Member): Promise<void> {
    const { name: own, statusAt } = this.#options;
    const unreachable = (reason: string): KvError =>
      definite(
        'CONFIG_CHANGING',
        `${own} does not reach ${name} at ${address}: ${reason}; --advertise says where others do`,
      );
    const { name: found } = await statusAt(address).catch((error) => {
      throw unreachable(messageOf(error));
    });
    if (found !== name) throw unreachable(`${String(found)} is there`);
  }

  /** @throws KvError when the member whose place a node wants may still be running. */
  async #requireGone({ name }: Member): Promise<void> {
    const connection = name === this.#options.name ? 'live' : await this.#connectionOf(name);
    if (connection === 'live') throw isRunning(name);
    if (connection === 'silent') throw changing(`the member named ${name} is still connected`);
    if (this.#options.isHeardOf(name))
      throw changing(`the member named ${name} may be running: it is not known to have failed yet`);
  }

  /** The member may have been lost a moment ago, and nobody has noticed yet: so it is asked something. */
  async #connectionOf(name: string): Promise<'live' | 'silent' | 'down'> {
    const { members } = this.#options;
    const connection = members.connection(name);
    if (connection !== 'live') return connection;
    const isAnswered = await members.call(name, CONFIG_PULL, {}, PROBE_TIMEOUT_MS).then(
      () => true,
      () => false,
    );
    return isAnswered ? 'live' : members.connection(name) === 'down' ? 'down' : 'silent';
  }
}

/** @throws KvError `JOIN_REFUSED` when the joining node does not support the cluster's feature level. */
function requireLevel(config: ClusterConfig, { name }: Member, featureLevelMax: number): void {
  const problem = supportProblem(name, featureLevelMax, featureLevelOf(config));
  if (problem !== undefined) throw definite('JOIN_REFUSED', problem);
}

function admitted(config: ClusterConfig, member: Member, replaces: string): ClusterConfig {
  const known = memberNamed(config, member.name);
  if (known === undefined) return join(config, member);
  // The answer to an earlier JOIN may have been lost.
  if (known.identity === member.identity) return config;
  if (known.identity !== replaces) throw changing('another node of that name was let in meanwhile');
  return replaceLost(config, member);
}

/** An operator has said that these are gone; meanwhile others may have come in their places, who are not. */
function requireStillGone(config: ClusterConfig, gone: readonly Member[]): void {
  const back = gone.find(
    ({ name, identity }) => (memberNamed(config, name)?.identity ?? identity) !== identity,
  );
  if (back !== undefined)
    throw definite('BAD_REQUEST', `another node has just taken the place of ${back.name}, and is running`);
}

function isRunning(name: string): KvError {
  const message = `a member named ${name} is running, with another data directory: choose another name, or stop that one first`;
  return definite('JOIN_REFUSED', message);
}
