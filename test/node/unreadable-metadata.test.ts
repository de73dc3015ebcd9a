/** A node starts although a metadata record without a second copy is unreadable. */
import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import {
  HISTORY_KEY,
  LAST_BACKUP_KEY,
  TREES_KEY,
  VOTES_KEY,
  WITNESSED_KEY,
} from '../../src/storage/keyspace.ts';
import { LogSession } from '../../src/storage/log/log-session.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

const KEYS = { HISTORY_KEY, LAST_BACKUP_KEY, TREES_KEY, VOTES_KEY, WITNESSED_KEY };

for (const [name, unreadable] of Object.entries(KEYS))
  t.test(name, async (t) => {
    const cluster = await Cluster.formed();
    await cluster.until(cluster.client('c').set('k', 'v', { quorum: 3 }));
    await cluster.stop('c');
    const { getSync } = LogSession.prototype;
    let failures = 0;
    t.intercept(LogSession.prototype, 'getSync', {
      value(this: LogSession, key: Uint8Array) {
        if (Buffer.compare(key, unreadable) !== 0) return getSync.call(this, key);
        failures++;
        throw definite('STORAGE_FAILED', 'corrupt record');
      },
    });
    await cluster.until(cluster.start('c'));
    await cluster.linked();
    await cluster.eventually(async () => (await cluster.status('c')).sync == null);
    cluster.crash('a');
    t.equal(brief(await cluster.until(cluster.client('c').get('k'))), 'v', 'it votes');
    t.ok(failures > 0, 'it tried to read the record');
  });
