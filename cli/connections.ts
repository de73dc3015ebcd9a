/** The two connections of one run of kvcli. The client of kvcli's own commands follows the state of the Redis connection. */
import type { Connect } from './client.ts';
import type { Endpoint } from './endpoint.ts';
import { LazyClient } from './lazy-client.ts';
import { ConnectionState, type Quorums } from './redis/connection-state.ts';
import { KeptConnection } from './redis/kept-connection.ts';

export class Connections {
  readonly state: ConnectionState;
  readonly native: LazyClient;
  readonly redis: KeptConnection;

  constructor(connect: Connect, endpoint: Endpoint, quorums?: Quorums) {
    this.state = new ConnectionState(endpoint, quorums);
    this.native = new LazyClient(connect, () => this.state.endpoint);
    this.redis = new KeptConnection(this.state);
  }

  /** The prompt text, which names the connected node and, as in redis-cli, a database other than 0 and a transaction. */
  async label(): Promise<string> {
    const { endpoint, isInMulti } = this.state;
    const node = (await this.native.label()) ?? (this.redis.isOpen ? endpoint.hosts[0] : 'not connected');
    return `${node}${endpoint.db ? `[${endpoint.db}]` : ''}${isInMulti ? '(TX)' : ''}> `;
  }

  close(): Promise<void> {
    this.redis.close();
    return this.native.close();
  }
}
