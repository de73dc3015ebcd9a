/** The versions that kvcli and the console show. */
import t from 'tap';
import { colour } from '../../cli/output/colour.js';
import { renderStatus, renderStatusTable } from '../../cli/output/status-view.js';
import { readStatus } from '../../src/base/node-status.js';
import { reportedFields } from '../../src/monitoring/overview-member.js';

t.test('every release is shown as itself, even if it reports its predecessor', async (t) => {
  const style = { colour: colour(false), width: 80 };
  const reports = {
    '0.1.0': { software: 'quoral/0.1.0' },
    '0.2.0': { software: 'quoral/0.1.0', clock: { aheadMs: 0 } },
    '0.3.0': { software: 'quoral/0.3.0', featureLevel: { current: 6, supported: 6 } },
    '0.4.0': { software: 'quoral/0.3.0', featureLevel: { current: 6, supported: 7 } },
    '0.5.0': { software: 'quoral/0.5.0', featureLevel: { current: 7, supported: 8 } },
  };
  for (const [release, report] of Object.entries(reports)) {
    const status = readStatus(report);
    const table = renderStatusTable([{ name: 'n1', address: 'a:1', status }], style);
    const facts = renderStatus({ status, others: [], conditions: [], nowMs: 0, verbose: false }, style);
    t.strictSame(
      [
        table.match(/\d\.\d\.\d/)?.[0],
        facts.match(/version quoral\/(.*)/)?.[1],
        reportedFields(status).version,
      ],
      [release, release, release],
    );
  }
});
