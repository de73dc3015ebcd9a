/** A virtual cluster that requires a login, and Redis connections to it. */
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';

export const PASSWORD = 'secret-of-default';
export const CREDENTIALS = { clusterSecrets: [Buffer.alloc(32, 7)], passwords: [Buffer.from(PASSWORD)] };

export class SecuredRig {
  readonly cluster: Cluster;
  /** Logged in as `default` on node `a`. */
  admin!: RespClient;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async formed(
    nodes: readonly string[] = ['a'],
    options: ClusterOptions['options'] = {},
  ): Promise<SecuredRig> {
    const rig = new SecuredRig(new Cluster({ nodes, options, credentials: CREDENTIALS }));
    const { cluster } = rig;
    for (const name of nodes) await cluster.until(cluster.start(name));
    rig.admin = await rig.connect();
    await rig.admin.run('AUTH', PASSWORD);
    // Users need a majority of the replicas of their record.
    await cluster.eventually(async () => (await rig.admin.run('ACL', 'SETUSER', 'probe')) === '+OK');
    await rig.admin.run('ACL', 'DELUSER', 'probe');
    return rig;
  }

  connect(node = 'a'): Promise<RespClient> {
    return RespClient.connect(this.cluster, node);
  }

  /** Creates a user with the password `secret-of-NAME`, and logs in. */
  async user(name: string, rules: string, node = 'a'): Promise<RespClient> {
    const [created] = await this.admin.lines(`ACL SETUSER ${name} reset on >secret-of-${name} ${rules}`);
    const client = await this.connect(node);
    const loggedIn = await client.run('AUTH', name, `secret-of-${name}`);
    if (created !== '+OK' || loggedIn !== '+OK') throw new Error(`${created} ${loggedIn}`);
    return client;
  }

  /** Sends all lines in one write. */
  async pipeline(client: RespClient, ...lines: readonly string[]): Promise<string[]> {
    const before = client.replies.length;
    client.send(Buffer.concat(lines.map((line) => encodeCommand(line.split(' ')))));
    await this.cluster.eventually(() => client.replies.length >= before + lines.length || client.isClosed);
    return client.replies.slice(before);
  }
}
