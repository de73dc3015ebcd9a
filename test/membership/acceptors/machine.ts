/** One machine of the acceptor world: a disk, and a process with only the components of the configuration agreement. */

import { type KvError, messageOf } from '../../../src/base/errors.ts';
import { Handshake } from '../../../src/links/handshake.ts';
import { Agreement, type MemberRpc } from '../../../src/membership/agreement.ts';
import { Admission } from '../../../src/membership/changes/admission.ts';
import { nextStep } from '../../../src/membership/changes/next-step.ts';
import { ClusterState } from '../../../src/membership/cluster-state.ts';
import {
  type ClusterConfig,
  type Member,
  memberNamed,
} from '../../../src/membership/config/cluster-config.ts';
import {
  FEATURE_LEVEL_MAX,
  type LevelSupport,
  ownSupport,
} from '../../../src/membership/config/feature-level.ts';
import type { StateStorage } from '../../../src/membership/identity.ts';
import { CONFIG_PULL, CONFIG_PUSH, JOIN } from '../../../src/membership/rpcs.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { type Body, decodeBody, encodeBody } from '../../../src/wire/body.ts';
import { PROTOCOL_VERSION } from '../../../src/wire/message-type.ts';
import { readRequest } from '../../../src/wire/peer-rpc.ts';
import { RecordedLog } from '../../storage/fixtures/recorded-log.ts';
import { callOver, serveRpc } from '../../support/peer-rpcs.ts';
import type { AcceptorWorld } from './acceptor-world.ts';
import { Level3Agreement } from './level3-agreement.ts';

/** What runs on a machine from a start to the next crash. */
export interface Program {
  readonly state: ClusterState;
  readonly agreement: Agreement;
  readonly admission: Admission;
  readonly handshake: Handshake;
}

/** No member holds any data. */
const DONE = { isUp: () => true, copied: () => 0, voted: () => 0, isEmpty: () => true, isSmall: () => true };

export class Machine {
  readonly name: string;
  readonly #world: AcceptorWorld;
  #disk = new Map<string, Uint8Array>();
  #disks = 0;
  /** Undefined: it is down. */
  program: Program | undefined;
  /** Grows with every start and crash: what a program had begun before does not go on. */
  life = 0;
  /** Its disk takes nothing. */
  isFull = false;
  zone = '';
  /** From its next start on, it runs the release whose highest feature level is 3. It then has links only to its like. */
  isOld = false;

  constructor(name: string, world: AcceptorWorld) {
    this.name = name;
    this.#world = world;
  }

  /** That of its disk. */
  get identity(): string {
    return `${this.name}${this.#disks}`;
  }

  get member(): Member {
    const { name, identity, zone } = this;
    return { name, identity, address: `${name}:1`, weight: 0, zone };
  }

  get #support(): LevelSupport {
    return ownSupport({ featureLevelMax: this.isOld ? 3 : FEATURE_LEVEL_MAX });
  }

  get config(): ClusterConfig | undefined {
    return this.program?.state.config;
  }

  /** Whether its disk is that of the member whom this configuration knows under its name. */
  isIn(config: ClusterConfig | undefined): boolean {
    return config !== undefined && memberNamed(config, this.name)?.identity === this.identity;
  }

  /** It has been a member from the beginning. */
  install(config: ClusterConfig): void {
    this.#disk.set('cluster', encodeBody({ config }));
  }

  start(): void {
    const { name, identity } = this;
    const world = this.#world;
    this.life++;
    const log = new RecordedLog();
    const state = new ClusterState({ name, id: identity }, this.#storage(), log, () =>
      world.onAdopted(this, state.config!),
    );
    const members = this.#members(state);
    const agreement = new (this.isOld ? Level3Agreement : Agreement)({
      name,
      state,
      members,
      clock: this.#clock(),
      random: world.random,
      log,
    });
    const isThere = (other: string): boolean =>
      world.machine(other).program !== undefined && world.machine(other).isIn(state.config);
    const admission = new Admission({
      name,
      state,
      agreement,
      members,
      isAlive: isThere,
      statusAt: async (address) => ({ name: address.split(':')[0] }),
      requireCopies: () => {},
      requireVotes: async () => {},
    });
    this.program = {
      state,
      agreement,
      admission,
      handshake: new Handshake({ state, support: this.#support, witnessed: { of: () => undefined } }),
    };
  }

  /** What has not been written yet never is. */
  crash(): void {
    this.program = undefined;
    this.life++;
  }

  /** It ends, and will start with an empty disk, under a new identity. */
  loseDisk(): void {
    this.crash();
    this.#disk = new Map();
    this.#disks++;
  }

  /** Proposes the next step of the changes in progress. */
  onward(): void {
    this.program?.agreement.change((config) => nextStep(config, DONE, () => []).config).catch(() => {});
  }

  /** It looks for a newer configuration than its own, as members do all the time. */
  async lookAt(name: string): Promise<void> {
    const { state } = this.program!;
    const { config } = await this.#members(state).call(name, CONFIG_PULL, {}, 0);
    if (config !== undefined) await this.program?.admission.onConfig({ config });
  }

  /** It asks a member to let it in. */
  async join(other: Machine): Promise<void> {
    if (this.isOld !== other.isOld) throw new Error('the releases refuse each other');
    const { admission } = this.program!;
    const asked = other.program!.admission;
    const request = copied({ member: this.member, ...this.#support });
    const answer = await this.#world.call(this, other, () =>
      other.program?.admission === asked ? asked.onJoin(readRequest(JOIN, request)) : NEVER,
    );
    await admission.onConfig(readRequest(CONFIG_PUSH, answer));
  }

  /** An operator asks it for a change. @returns `done`, or why not; `refused` tells that it will not be. */
  change(body: Body): Promise<{ readonly said: string; readonly isRefused: boolean }> {
    return this.program!.admission.onChange(body).then(
      () => ({ said: 'done', isRefused: false }),
      (error) => ({ said: messageOf(error), isRefused: (error as KvError).definite }),
    );
  }

  /** A write takes effect, and is answered, when its step is taken. */
  #storage(): StateStorage {
    const { life } = this;
    return {
      read: (name) => this.#disk.get(name),
      write: (name, value, done) => {
        this.#world.add(`log ${this.name}`, () => {
          if (this.life !== life) return;
          if (this.isFull) return done(new Error('no space left on device'));
          this.#disk.set(name, value);
          done(undefined);
        });
      },
    };
  }

  #clock(): Clock {
    const { life } = this;
    return {
      wallMs: () => 0,
      monotonicMs: () => 0,
      setTimer: (_delayMs, callback) => {
        this.#world.add(`timer ${this.name}`, () => {
          if (this.life === life) callback();
        });
        return { timer: 0 };
      },
      clearTimer: () => {},
      defer: (callback) => callback(),
    };
  }

  #members(state: ClusterState): MemberRpc {
    const world = this.#world;
    return {
      call: (name, rpc, request) =>
        callOver((type, body) => this.#call(state, name, type, body))(rpc, request),
      connection: (name) =>
        world.machine(name).program !== undefined && world.machine(name).isIn(state.config) ? 'live' : 'down',
    };
  }

  /** Both sides introduce themselves, as they do when a link is made. */
  #call(state: ClusterState, name: string, type: number, body: Body): Promise<Body> {
    const { program } = this;
    const { config } = state;
    const known = config === undefined ? undefined : memberNamed(config, name);
    if (program?.state !== state || config === undefined || known === undefined)
      return Promise.reject(new Error(`no link to ${name}`));
    const greeting = program.handshake.hello({ software: 'test' }, this.member.address, known);
    const other = this.#world.machine(name);
    const question = copied(body);
    return this.#world.call(this, other, async () => {
      const { handshake, state: its } = other.program!;
      const welcome = { protocol: PROTOCOL_VERSION, node: name, identity: other.identity, ...other.#support };
      const isKnown = typeof handshake.findMember(greeting) !== 'string' && !handshake.isReplaced(greeting);
      if (isKnown && this.isOld === other.isOld && handshake.welcomeProblem(known, welcome) === undefined)
        return copied(await other.#answer(type, question));
      // A node fetches the configuration when it is refused, or learns of a newer one.
      if (handshake.newerConfigAddress(greeting) !== undefined) its.adopt(config).catch(() => {});
      if (its.config !== undefined) state.adopt(its.config).catch(() => {});
      throw new Error(`${name} and ${this.name} do not know each other`);
    });
  }

  async #answer(type: number, body: Body): Promise<Body> {
    const { agreement, admission } = this.program!;
    return serveRpc({ handlers: [...agreement.handlers, ...admission.handlers] }, type, body);
  }
}

const NEVER = new Promise<never>(() => {});

/** As it comes out of a message: no two machines share an object. */
function copied(body: Body): Body {
  return decodeBody(encodeBody(body)) ?? {};
}
