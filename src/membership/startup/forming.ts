/**
 * How a node without a configuration finds its cluster under `--bootstrap-expect`. See `src/docs/membership.md`.
 *
 * The node polls every listed address with FORM, one round after another. If a member of a cluster replies, the node
 * joins through it. If all listed nodes reply as founders, the node *proposes* the cluster of exactly these founders:
 * from then on its own replies carry that cluster's id, which is a hash of their identities and options.
 *
 * **The node forms the cluster when every founder reports the proposal that the node already had when the round began.**
 * It never changes its proposal afterwards. So two nodes cannot form different clusters: each would have seen the other
 * with its own proposal after making it, but the one that proposed last could only have seen the other's final one.
 * Proposals need not be durable, because a restart merely withdraws one.
 *
 * A node that lost its disk cannot form a second cluster, because a member never replies as a founder, and a member
 * that does not reply blocks the round.
 */

import { definite, messageOf } from '../../base/errors.ts';
import { type JoinWait, joinWaitsOf } from '../../base/join-waits.ts';
import type { Log } from '../../ports/log.ts';
import { type Body, stringField } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import type { ClusterConfig } from '../config/cluster-config.ts';
import {
  type Founder,
  firstConfig,
  founderSchema,
  foundersText,
  pairProblem,
  settingsProblem,
} from './founders.ts';

export interface FormingOptions {
  readonly own: Founder;
  /** The addresses of all founders. A node that is not among them only joins. */
  readonly addresses: readonly string[];
  /** The addresses of the nodes that have dialled this one as a member of their cluster. They are polled too. */
  readonly formerPeers: readonly string[];
  readonly sha256: (data: Uint8Array) => Uint8Array;
  readonly log: Log;
  /** Sends FORM to an address and resolves with the RESULT. */
  readonly ask: (address: string) => Promise<Body>;
  /** One attempt to join through an address. Resolves with the reason if it may be retried. */
  readonly join: (address: string) => Promise<ClusterConfig | string>;
  readonly pause: (milliseconds: number) => Promise<void>;
  readonly isStopped: () => boolean;
  /** Called after each round that has led to no cluster. */
  readonly onWaiting: (waits: JoinWait[]) => void;
}

/** What a round has found at one address. */
export type Finding = { readonly address: string } & (
  | { readonly kind: 'founder'; readonly founder: Founder; readonly proposal: string | undefined }
  | { readonly kind: 'member'; readonly clusterId: string }
  | { readonly kind: 'unknown'; readonly reason: string }
);
export type FounderFinding = Extract<Finding, { kind: 'founder' }>;

const ROUND_PAUSE_MS = 300;
const FORMER_PEER =
  'that node has dialled this one as a member of an existing cluster: if that cluster is gone for good, restart this node';
/** As long as a random cluster id. */
const CLUSTER_ID_BYTES = 16;

export class Forming {
  readonly #options: FormingOptions;
  /** The id of the cluster that this node proposes. It changes only between rounds. */
  #proposal: string | undefined;
  /** The last logged reason, by address. */
  readonly #reasons = new Map<string, string>();
  /** The reasons of the current round. */
  readonly #waits = new Map<string, string>();

  constructor(options: FormingOptions) {
    this.#options = options;
  }

  /** This node's reply to FORM. It must remain the reply until the result of {@link run} is durable. */
  get reply(): Body {
    return {
      founder: this.#options.own,
      ...(this.#proposal === undefined ? {} : { proposal: this.#proposal }),
    };
  }

  /**
   * @returns the configuration of the cluster that the node has formed or joined.
   * @throws KvError if the cluster refuses the node; `CLOSED` if the node is stopped first.
   */
  async run(): Promise<ClusterConfig> {
    const { addresses, formerPeers, isStopped, pause, onWaiting } = this.#options;
    while (!isStopped()) {
      const polled = [...new Set([...addresses, ...formerPeers])];
      const findings = await Promise.all(polled.map((address) => this.#poll(address)));
      if (isStopped()) break;
      this.#waits.clear();
      const config = (await this.#joinExisting(findings)) ?? this.#form(findings);
      if (config !== undefined) return config;
      onWaiting(joinWaitsOf(this.#waits));
      if (!isStopped()) await pause(ROUND_PAUSE_MS);
    }
    throw definite('CLOSED', 'the node was stopped before it had formed or joined a cluster');
  }

  /** Whether a round shows that no cluster exists. A node that does not reply may be the last member of one. */
  rulesOutCluster(findings: readonly Finding[]): boolean {
    return findings.every(({ kind }) => kind === 'founder');
  }

  /** Whether all founders propose this cluster. This node's entry is the proposal that it had throughout the round. */
  isUnanimous(founders: readonly FounderFinding[], clusterId: string): boolean {
    return founders.every(({ proposal }) => proposal === clusterId);
  }

  async #poll(address: string): Promise<Finding> {
    const { own, ask } = this.#options;
    try {
      const finding = findingOf(address, address === own.member.address ? this.reply : await ask(address));
      if (finding.kind === 'founder') await this.#requireReachable(finding);
      return finding;
    } catch (error) {
      return { address, kind: 'unknown', reason: messageOf(error) };
    }
  }

  /** The members will dial the address that a founder advertises, which may differ from the listed one. */
  async #requireReachable({ address, founder: { member } }: FounderFinding): Promise<void> {
    const { own, ask } = this.#options;
    if (member.address === address || member.identity === own.member.identity) return;
    const problem = await ask(member.address).then((reply) => {
      const found = s.parse(founderSchema, reply.founder)?.member.identity;
      // A node that has become a member meanwhile no longer reports its identity.
      return found === member.identity || reply.clusterId !== undefined
        ? undefined
        : 'another node replies there';
    }, messageOf);
    if (problem === undefined) return;
    const cause = `cannot reach ${member.name} at its advertised address ${member.address}: ${problem}`;
    throw definite('CONNECT_FAILED', `${cause}; set its --advertise to a reachable address`);
  }

  async #joinExisting(findings: readonly Finding[]): Promise<ClusterConfig | undefined> {
    const { join, isStopped } = this.#options;
    const clusterIds = new Set(findings.flatMap((each) => (each.kind === 'member' ? [each.clusterId] : [])));
    for (const finding of findings) {
      const { address, kind } = finding;
      if (kind !== 'member' || isStopped()) continue;
      this.#proposal = undefined;
      if (clusterIds.size > 1) {
        const cause = `it is in cluster ${finding.clusterId}, but another listed node is in a different one`;
        this.#waitFor(address, `${cause}: stop the node that is in the wrong cluster, or correct --join`);
        continue;
      }
      const outcome = await join(address);
      if (typeof outcome !== 'string') return outcome;
      this.#waitFor(address, `joining through it failed: ${outcome}`);
    }
    return undefined;
  }

  /** Forms the cluster if the round confirms this node's proposal. Otherwise updates the proposal, or logs what is missing. */
  #form(findings: readonly Finding[]): ClusterConfig | undefined {
    const { own, addresses, sha256, log } = this.#options;
    const listed = findings.filter(
      (each): each is FounderFinding => each.kind === 'founder' && addresses.includes(each.address),
    );
    for (const each of findings) {
      if (each.kind !== 'unknown') continue;
      this.#waitFor(
        each.address,
        addresses.includes(each.address) ? each.reason : `${each.reason}; ${FORMER_PEER}`,
      );
    }
    if (!this.#areCompatible(listed) || !this.rulesOutCluster(findings)) return undefined;
    const founders = listed.map(({ founder }) => founder);
    if (!founders.some(({ member }) => member.identity === own.member.identity)) {
      this.#waitFor(
        addresses.join(','),
        'this node is not listed in --join, so it joins once the listed nodes have formed a cluster',
      );
      return undefined;
    }
    const digest = sha256(new TextEncoder().encode(foundersText(founders)));
    const clusterId = Buffer.from(digest.subarray(0, CLUSTER_ID_BYTES)).toString('hex');
    if (this.isUnanimous(listed, clusterId)) {
      log.info('forming a new cluster', { clusterId, members: founders.map(({ member }) => member.name) });
      return firstConfig(founders, clusterId);
    }
    if (this.#proposal === clusterId) this.#waitForProposals(listed, clusterId);
    this.#proposal = clusterId;
    return undefined;
  }

  #areCompatible(listed: readonly FounderFinding[]): boolean {
    let areCompatible = true;
    for (const [i, { address, founder }] of listed.entries()) {
      const problem = listed
        .slice(0, i)
        .reduce(
          (found, other) => found ?? pairProblem(other.founder, founder),
          settingsProblem(this.#options.own, founder),
        );
      if (problem === undefined) continue;
      this.#waitFor(address, problem);
      areCompatible = false;
    }
    return areCompatible;
  }

  #waitForProposals(listed: readonly FounderFinding[], clusterId: string): void {
    for (const { address, founder, proposal } of listed) {
      if (proposal === clusterId) continue;
      const cause = `${founder.member.name} has not found the same nodes yet`;
      this.#waitFor(address, `${cause}: if this lasts, see its log, and check that it has the same --join`);
    }
  }

  #waitFor(address: string, reason: string): void {
    this.#waits.set(address, reason);
    if (this.#reasons.get(address) === reason) return;
    this.#reasons.set(address, reason);
    this.#options.log.info('waiting to form or join a cluster', { waitingFor: address, reason });
  }
}

function findingOf(address: string, reply: Body): Finding {
  const clusterId = stringField(reply, 'clusterId');
  if (clusterId !== undefined) return { address, kind: 'member', clusterId };
  const founder = s.parse(founderSchema, reply.founder);
  if (founder !== undefined)
    return { address, kind: 'founder', founder, proposal: stringField(reply, 'proposal') };
  const reason =
    'it is in no cluster, and was started without --bootstrap-expect: start all nodes with that option';
  return { address, kind: 'unknown', reason };
}
