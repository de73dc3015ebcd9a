/** What leases, elections and self-renewing locks use of their client. */
import type { BytesLike } from '../../base/bytes.ts';
import type { Version } from '../../version/version.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { OperationOptions, ReadOptions, ReplaceOptions } from '../options/options.ts';
import type { LockWaitPorts } from '../recipes/lock-wait.ts';
import type { Condition } from '../requests/atomic-requests.ts';
import type { Entry } from '../requests/replies.ts';
import type { Renewals } from './renewals.ts';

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
