/** What the handler of a native request needs to call the service. */
import type { CallContext } from '../../service/call-context.ts';
import type { ServiceSession } from '../../service/session.ts';
import type { RedisHost } from '../redis/host.ts';

export interface NativeCall {
  readonly host: RedisHost;
  readonly store: ServiceSession;
  readonly context: CallContext;
}
