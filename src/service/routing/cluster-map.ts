/**
 * Keeps this node's {@link SlotMap}. The map has each member that offers a reach, is not leaving, and has announced a cluster port on its
 * present link. Nodes that reach each other therefore have the same map, without a vote.
 *
 * Each node also announces the id of its map. Whatever depends on the other nodes' maps, such as a redirection, waits until all ids agree.
 */
import { NO_REACH } from '../../membership/reach.ts';
import type { ClientRouting } from './client-routing.ts';
import type { CommonMaster } from './common-master.ts';
import { type Shard, SlotMap } from './slot-map.ts';

export class ClusterMap {
  readonly #routing: ClientRouting;
  readonly #states: Pick<CommonMaster, 'announceCluster' | 'clusterStateOf'>;
  #address: string | undefined;
  #map = new SlotMap([]);
  #own: Shard | undefined;
  #isAgreed = false;

  constructor(routing: ClientRouting, states: Pick<CommonMaster, 'announceCluster' | 'clusterStateOf'>) {
    this.#routing = routing;
    this.#states = states;
  }

  /** Each change gives a new object, even a return to an earlier map. */
  get map(): SlotMap {
    return this.#map;
  }

  /** Undefined while this node is not in its map. */
  get own(): Shard | undefined {
    return this.#own;
  }

  /** Whether every node of the map has announced the same one. */
  get isAgreed(): boolean {
    return this.#isAgreed;
  }

  /** @param address the advertised address of this node's cluster port. */
  onClusterPort(address: string): void {
    this.#address = address;
  }

  /** Takes in the changes since the last tick. */
  refresh(): void {
    this.#routing.update();
    this.update();
  }

  /** Call it at every tick, after the routing's update. */
  update(): void {
    const address = this.#address;
    if (address === undefined) return;
    const { nodes } = this.#routing;
    const self = nodes[0]!.name;
    const serving = nodes.flatMap(({ name, reach, isLeaving }) => {
      const state = name === self ? { address } : this.#states.clusterStateOf(name);
      return reach === NO_REACH || isLeaving || state === undefined ? [] : { name, address: state.address };
    });
    const map = new SlotMap(serving);
    if (map.id !== this.#map.id) {
      this.#map = map;
      this.#own = map.shardNamed(self);
    }
    const peers = serving.flatMap(({ name }) => this.#states.clusterStateOf(name) ?? []);
    this.#isAgreed = serving.length > 0 && peers.every(({ mapId }) => mapId === map.id);
    this.#states.announceCluster({ address, mapId: map.id });
  }
}
