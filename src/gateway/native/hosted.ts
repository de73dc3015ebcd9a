/** A Redis session without a connection, in which a native request runs Redis commands on the native connection's account. */
import { FROM_REDIS } from '../../base/origin.ts';
import { Flusher } from '../../wire/outbox.ts';
import { HostedSession } from '../redis/connection/hosted-session.ts';
import type { Session } from '../redis/execution/command-context.ts';
import type { NativeCall } from './call.ts';

/** @throws KvError if the user may not use the database. */
export function openSession({ host, store, context }: NativeCall, database: number): Session {
  store.requireDatabase(database);
  const { principal, address } = store.access;
  const session = new HostedSession(
    host,
    new Flusher(host.clock),
    { principal, address, origin: FROM_REDIS },
    store.faults,
  );
  session.protocol = 3;
  session.store.terms = context.terms.with({ origin: FROM_REDIS, stage: 'admitted' });
  session.store.database = database;
  return session;
}
