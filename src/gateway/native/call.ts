/** What the handler of a native request needs to call the service. */
import type { CallContext } from '../../service/call-context.js';
import type { ServiceSession } from '../../service/session.js';
import type { RedisHost } from '../redis/host.js';

export interface NativeCall {
  readonly host: RedisHost;
  readonly store: ServiceSession;
  readonly context: CallContext;
}
