/** This node's view of the cluster's users, which are one record in the system keyspace. */
import { definite } from '../../base/errors.ts';
import { USERS_KEY } from '../../base/system-keys.ts';
import type { Executor } from '../execution/executor.ts';
import type { RecordSync } from '../system/record-sync.ts';
import { type RecordType, SystemRecord } from '../system/system-record.ts';
import { decodeUsers, encodeUsers, type Users } from './user.ts';

const USERS_MAX = 1000;
const RECORD_BYTES_MAX = 1024 * 1024;

const USERS: RecordType<Users> = {
  name: 'users',
  key: USERS_KEY,
  initial: new Map(),
  decode: decodeUsers,
  encode(users) {
    const bytes = encodeUsers(users);
    if (users.size <= USERS_MAX && bytes.length <= RECORD_BYTES_MAX) return bytes;
    throw definite(
      'TOO_LARGE',
      `a cluster may have at most ${USERS_MAX} users, of ${RECORD_BYTES_MAX} bytes together`,
    );
  },
};

export class UserDirectory extends SystemRecord<Users> {
  readonly #sync: RecordSync;

  constructor(executor: Executor, sync: RecordSync, onChange: () => void) {
    super(USERS, executor, onChange);
    this.#sync = sync;
    sync.follow(this);
  }

  /** Also waits for the responding members to apply the users, even unchanged ones: the caller may be repeating an indeterminate change. */
  override async update(change: (users: Users) => Users | Promise<Users>): Promise<void> {
    await super.update(change);
    await this.#sync.announce(this);
  }

  get users(): Users {
    return this.value;
  }
}
