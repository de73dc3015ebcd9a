/** Logs what each new configuration changes, as events. Every member does, and uses the same words. */
import type { EventKind } from '../../base/cluster-event.ts';
import { formatDuration } from '../../base/duration.ts';
import { isUnfinished } from '../../membership/changes/rebalancing.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { isExcused } from '../../membership/config/absence.ts';
import { type ClusterConfig, type Member, memberNamed } from '../../membership/config/cluster-config.ts';
import { storedLevelOf } from '../../membership/config/feature-level.ts';
import { THIS_NODE } from '../../monitoring/events/event-log.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { BackgroundTask } from '../../service/background-task.ts';

export interface ConfigEventsOptions {
  readonly name: string;
  readonly state: Pick<ClusterState, 'config'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Log;
}

export class ConfigEvents implements BackgroundTask {
  readonly #options: ConfigEventsOptions;
  #config: ClusterConfig | undefined;
  /** When this node saw each excused member begin its resync. */
  readonly #resyncSinceMs = new Map<string, number>();

  constructor(options: ConfigEventsOptions) {
    this.#options = options;
    this.#config = options.state.config;
  }

  onClusterChange(): void {
    const [before, after] = [this.#config, this.#options.state.config];
    this.#config = after;
    if (after === undefined) return;
    if (before?.clusterId !== after.clusterId) return this.#onFirst(after);
    for (const member of after.members) this.#compareMember(memberNamed(before, member.name), member);
    for (const { name } of before.members)
      if (memberNamed(after, name) === undefined) this.#log('removal', name, 'was removed from the cluster');
    this.#compareCluster(before, after);
  }

  #onFirst(config: ClusterConfig): void {
    const names = config.members.map(({ name }) => name).join(', ');
    if (config.epoch === 1) this.#log('join', null, `was formed by ${names}`);
    else this.#onJoined(memberNamed(config, this.#options.name)!);
  }

  #onJoined({ name, address, mustSync }: Member): void {
    if (mustSync !== true) this.#log('join', name, `joined the cluster: its address is ${address}`);
    else
      this.#log(
        'join',
        name,
        'rejoined with an empty data directory: it copies its keys from the other replicas',
      );
  }

  #compareMember(before: Member | undefined, after: Member): void {
    const { name, address, leaving, absence } = after;
    if (before?.identity !== after.identity) {
      this.#resyncSinceMs.delete(name);
      return this.#onJoined(after);
    }
    if (address !== before.address) this.#log('config', name, `moved to the address ${address}`);
    if (leaving !== undefined && leaving !== before.leaving) {
      const source =
        leaving === 'dead'
          ? 'it was declared dead, so the other replicas copy its keys'
          : 'it hands over its keys first';
      this.#log('removal', name, `is being removed: ${source}`);
    }
    if (
      absence !== undefined &&
      (before.absence === undefined || (isExcused(absence) && !isExcused(before.absence)))
    ) {
      const text =
        'was excused: it was absent for so long that the others collect tombstones without it, and it must resync before it votes again';
      this.#options.log.audit(`${this.#subject(name)} ${text}`, { event: 'excusal', member: name });
    }
    this.#followResync(before, after);
  }

  #followResync(before: Member, { name, absence }: Member): void {
    const nowMs = this.#options.clock.monotonicMs();
    const sinceMs = this.#resyncSinceMs.get(name);
    if (absence === undefined || isExcused(absence)) this.#resyncSinceMs.delete(name);
    else if (before.absence === undefined || isExcused(before.absence)) {
      this.#resyncSinceMs.set(name, nowMs);
      this.#log('resync', name, 'began to resync');
    }
    if (absence !== undefined || before.absence === undefined) return;
    const took = sinceMs === undefined ? '' : `: that took ${formatDuration(nowMs - sinceMs)}`;
    this.#log('resync', name, `has resynced${took}`);
  }

  #compareCluster(before: ClusterConfig, after: ClusterConfig): void {
    const level = storedLevelOf(after);
    if (level > storedLevelOf(before))
      this.#log(
        'upgrade',
        null,
        `raised its feature level to ${level}: releases that lack it can no longer join`,
      );
    if (replicationOf(after) !== replicationOf(before))
      this.#log('config', null, `now uses ${replicationOf(after)}`);
    if (isUnfinished(before) && !isUnfinished(after)) this.#log('config', null, 'has finished moving data');
  }

  /** @param member null for the whole cluster. */
  #log(event: EventKind, member: string | null, predicate: string): void {
    this.#options.log.info(`${this.#subject(member)} ${predicate}`, { event, member });
  }

  #subject(member: string | null): string {
    return member === this.#options.name ? THIS_NODE : (member ?? 'the cluster');
  }
}

function replicationOf({ replicas, readQuorum, writeQuorum }: ClusterConfig): string {
  return `N=${replicas}, R=${readQuorum || 'majority'}, W=${writeQuorum || 'majority'}`;
}
