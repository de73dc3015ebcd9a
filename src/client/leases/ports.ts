/** What leases, elections and self-renewing locks use of their client. */
import type { BytesLike } from '../../base/bytes.js';
import type { Version } from '../../version/version.js';
import type { Dispatcher } from '../dispatcher.js';
import type { OperationOptions, ReadOptions, ReplaceOptions } from '../options/options.js';
import type { LockWaitPorts } from '../recipes/lock-wait.js';
import type { Condition } from '../requests/atomic-requests.js';
import type { Entry } from '../requests/replies.js';
import type { Renewals } from './renewals.js';

export interface LeasePorts extends LockWaitPorts {
  readonly client: LockWaitPorts['client'] & {
    compareAndDelete(key: Uint8Array, version: Version, options: OperationOptions): Promise<boolean>;
  };
  /** The client calls these functions when it closes. */
  readonly closeListeners: Set<() => void>;
  readonly dispatcher: Pick<Dispatcher, 'finalError' | 'replacedError'>;
  readonly renewals: Renewals;
  isClosed(): boolean;
  entryOf(key: BytesLike, options: ReadOptions): Promise<Entry | null>;
  setLeased(
    key: Uint8Array,
    value: BytesLike,
    condition: Condition,
    options: ReplaceOptions,
  ): Promise<Version | null>;
}
