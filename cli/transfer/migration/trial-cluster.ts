/** The cluster as the target of a dry run, which also tries the user's permission to write each key. */
import { toBytes } from '../../../src/base/bytes.ts';
import { openSessionRedis } from '../../redis/open.ts';
import type { Session } from '../../session.ts';
import { Dispatcher, SelectRefused } from '../redis/dispatcher.ts';
import { isDenial } from '../redis/key-replies.ts';
import { errorOf, Pipeline } from '../redis/pipeline.ts';
import { logIn } from '../redis/survey.ts';
import { type ClusterOptions, ClusterStore } from './cluster-store.ts';
import { KeyProblem } from './findings.ts';
import type { KeyState, StoreKey } from './store.ts';

export class TrialCluster extends ClusterStore {
  readonly #node: Dispatcher;

  private constructor(session: Session, options: ClusterOptions, node: Dispatcher) {
    super(session, options);
    this.#node = node;
  }

  /** The caller must close the result. @throws UsageError or KvError */
  static async open(session: Session, options: ClusterOptions): Promise<TrialCluster> {
    const { clock, signal } = session;
    const { username = 'default', password, tls } = await session.access();
    const login = password && { username: toBytes(username), password: await password() };
    // This connection finds a node that responds, but cannot pipeline.
    const { connection } = await openSessionRedis(session);
    connection.close();
    const [address, network] = [connection.host, session.network(tls)];
    const pipeline = new Pipeline({
      role: 'target',
      address,
      isTls: tls !== undefined,
      network,
      clock,
      signal,
    });
    await logIn(pipeline, login);
    return new TrialCluster(session, options, new Dispatcher(pipeline));
  }

  override async requireStorable(key: StoreKey, state: KeyState): Promise<void> {
    await super.requireStorable(key, state);
    // A value of any type needs the permission of SET, which the node checks before it rejects the argument.
    const commands = [['SET', key.name, '', 'PX', 'dry-run']];
    try {
      const [reply] = await this.#node.send({ database: this.databaseFor(key.database), commands });
      if (isDenial(reply)) throw new KeyProblem('cluster', `the cluster replied with ${errorOf(reply)}`);
    } catch (error) {
      throw error instanceof SelectRefused ? new KeyProblem('cluster', error.message) : error;
    }
  }

  close(): void {
    this.#node.close();
  }
}
