/**
 * Checks the state of a virtual cluster while it runs (`test/simulation/README.md`). A checker of histories sees a bug only if further
 * faults expose it to a client. The audit sees the first wrong state.
 */

import type { NodeParts } from '../../../src/node/node-parts.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type { StorageEngine } from '../../../src/ports/storage-engine.ts';
import type { Generation } from '../../../src/storage/generation.ts';
import type { Version } from '../../../src/version/version.ts';
import { AuditedKeys } from './audited-keys.ts';
import { AuditedNode, type Blame } from './audited-node.ts';
import { DurabilityChecks } from './durability-checks.ts';
import { GroupChecks } from './group-checks.ts';
import { checkMemory } from './memory-checks.ts';
import { ProtocolAudit } from './protocol/protocol-audit.ts';
import { watchRpcs } from './rpc-checks.ts';
import { TransactionCallChecks } from './transaction-call-checks.ts';

export interface AuditOptions {
  /** Whether the run stays within the tolerated faults. Otherwise committed writes may be lost, and only each node's memory is checked. */
  readonly isDurable: boolean;
  /** Also checks each step of the protocols. The run must stay within the tolerated faults. */
  readonly checksSteps?: boolean;
  /** Receives the first violation of each rule. */
  readonly onProblem: (problem: string) => void;
}

interface Process {
  readonly node: AuditedNode;
  readonly isRunning: () => boolean;
  /** The committed batch and the generation at the last check of the memory. */
  checkedSeq: number;
  checkedGeneration: Generation | undefined;
}

/** A node whose storage was reopened is checked at the next tick, before its peers repair what it has lost. */
const TICK_MS = 50;
const TICKS_PER_CHECK = 5;

export class Audit {
  readonly #keys = new AuditedKeys();
  readonly #processes = new Map<string, Process>();
  readonly #brokenRules = new Set<string>();
  readonly #committedGroups = new Set<string>();
  readonly #resumedCuts = new Set<string>();
  readonly #blame: Blame;
  readonly #durability: DurabilityChecks | undefined;
  readonly #protocol: ProtocolAudit | undefined;
  readonly #transactions: TransactionCallChecks | undefined;

  constructor({ isDurable, checksSteps, onProblem }: AuditOptions) {
    this.#blame = (rule, text) => {
      if (!this.#brokenRules.has(rule)) onProblem(`${rule}: ${text}`);
      this.#brokenRules.add(rule);
    };
    this.#durability = isDurable ? new DurabilityChecks(this.#blame) : undefined;
    this.#protocol = checksSteps ? new ProtocolAudit(this.#keys, this.#blame) : undefined;
    this.#transactions = isDurable ? new TransactionCallChecks(this.#blame) : undefined;
  }

  /** Call it before the node serves. The audit must know every node that has ever stored a record. */
  attach(name: string, parts: NodeParts, engine: StorageEngine, isRunning: () => boolean): void {
    const node = new AuditedNode(name, parts, engine, this.#keys, this.#blame);
    this.#transactions?.watch(node);
    watchRpcs(
      node,
      new GroupChecks(node, this.#committedGroups, this.#blame),
      this.#resumedCuts,
      this.#blame,
    );
    node.onRemove = (key) => {
      this.#durability?.onRemove(key, node);
      this.#protocol?.onRemove(key, node);
    };
    if (!isRunning()) return;
    this.#processes.set(name, { node, isRunning, checkedSeq: -1, checkedGeneration: undefined });
    this.#protocol?.attach(node);
  }

  /**
   * Adds the checks of steps that no part of a node exposes. They patch classes, so this must be the only cluster in the process.
   * @returns a function that ends them.
   */
  watchRequests(): () => void {
    return this.#protocol?.watchRequests() ?? (() => {});
  }

  /** Checks from now on, as the clock advances. */
  runOn(clock: Clock): void {
    let ticks = 0;
    const tick = (): void => {
      clock.setTimer(TICK_MS, tick);
      if (++ticks % TICKS_PER_CHECK === 0) this.check();
      else
        this.#checkMemory(
          ({ node, checkedGeneration }) => node.parts.storage.generation !== checkedGeneration,
        );
    };
    clock.setTimer(TICK_MS, tick);
  }

  check(): void {
    this.#checkMemory(({ node, checkedSeq, checkedGeneration }) => {
      const { committer, generation } = node.parts.storage;
      return committer.committedSeq !== checkedSeq || generation !== checkedGeneration;
    });
    const nodes = this.#readable().map(({ node }) => node);
    if (this.#durability !== undefined) for (const key of this.#keys) this.#durability.check(key, nodes);
    for (const node of nodes) this.#protocol?.check(node);
  }

  /** A client has got this version of a key from a majority of its replicas. */
  onAcknowledged(name: string, version: Version): void {
    const key = this.#keys.find(Buffer.from(name));
    if (key === undefined) return;
    this.#durability?.onAcknowledged(
      key,
      version,
      this.#readable().map(({ node }) => node),
    );
  }

  /** A majority read that began at this time has found a key absent. */
  onAbsent(name: string, calledAtMs: number): void {
    const key = this.#keys.find(Buffer.from(name));
    if (key === undefined) return;
    this.#durability?.onAbsent(
      key,
      calledAtMs,
      this.#readable().map(({ node }) => node),
    );
  }

  #checkMemory(isDue: (process: Process) => boolean): void {
    for (const process of this.#readable().filter(isDue)) {
      const { committer, generation } = process.node.parts.storage;
      checkMemory(process.node, this.#blame);
      if (process.node.isIdle)
        Object.assign(process, { checkedSeq: committer.committedSeq, checkedGeneration: generation });
    }
  }

  #readable(): Process[] {
    return [...this.#processes.values()].filter(({ node, isRunning }) => isRunning() && node.isReadable);
  }
}
