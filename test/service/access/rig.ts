/** A virtual cluster that requires logins, and direct access to the service of each node. */

import { latin1Bytes, toBytes } from '../../../src/base/bytes.ts';
import { KvError } from '../../../src/base/errors.ts';
import { FROM_HTTP, FROM_REDIS } from '../../../src/base/origin.ts';
import { DEFAULT_PRINCIPAL } from '../../../src/service/access/principal.ts';
import type { ServiceSession } from '../../../src/service/session.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import type { Cluster, ClusterOptions } from '../../support/cluster.ts';
import { openSession } from '../../support/sessions.ts';

export const PASSWORD = 'default-password';
export const READ_ONLY = '%R~* +@read +@connection +@transaction +info -@admin';

export class AccessRig {
  readonly http: HttpRig;
  readonly cluster: Cluster;
  readonly passwords: Uint8Array[];

  private constructor(http: HttpRig, passwords: Uint8Array[]) {
    this.http = http;
    this.cluster = http.cluster;
    this.passwords = passwords;
  }

  /** The password is set once the cluster has formed, because the test cluster's own status requests do not log in. */
  static async formed(options: ClusterOptions = {}): Promise<AccessRig> {
    const passwords: Uint8Array[] = [];
    const credentials = { clusterSecrets: [latin1Bytes('s'.repeat(32))], passwords };
    const http = await HttpRig.formed({ credentials, ...options });
    passwords.push(toBytes(PASSWORD));
    return new AccessRig(http, passwords);
  }

  host(node = 'a') {
    return this.cluster.machine(node).node!.host!;
  }

  service(node = 'a') {
    return this.host(node).service;
  }

  /** A session of the default user, as the Redis gateway has it. */
  root(node = 'a'): ServiceSession {
    return openSession(this.host(node), FROM_REDIS, 'root:1', { principal: DEFAULT_PRINCIPAL });
  }

  setUser(name: string, rules: string, node = 'a'): Promise<void> {
    return this.cluster.until(
      this.root(node)
        .users()
        .set(name, rules.split(' '), () => true),
    );
  }

  /** A session that has not logged in. It checks commands too, as it does for HTTP and the native protocol. */
  session(node = 'a', address = 'client:1'): ServiceSession {
    return openSession(this.host(node), FROM_HTTP, address);
  }

  async logIn(name: string, password: string, node = 'a'): Promise<ServiceSession> {
    const session = this.session(node);
    await this.cluster.until(session.access.logIn(name, toBytes(password)));
    return session;
  }

  /** `ok`, or the code of the error. */
  outcome(pending: Promise<unknown>): Promise<string> {
    return this.cluster.until(outcomeOf(pending));
  }

  tryLogIn(name: string, password: string, node = 'a', address?: string): Promise<string> {
    return this.outcome(this.session(node, address).access.logIn(name, toBytes(password)));
  }
}

export function outcomeOf(pending: Promise<unknown>): Promise<string> {
  return pending.then(
    () => 'ok',
    (error) => {
      if (!(error instanceof KvError)) throw error;
      return error.definite ? error.code : `${error.code}?`;
    },
  );
}
