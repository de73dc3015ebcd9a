/** The rules of `src/docs/notify.md` are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { search } from './search.ts';
import { SYNC_RULES, syncModel, TRACKING_RULES, trackingModel } from './tracking.ts';

for (const mode of ['keys', 'broadcast'] as const)
  for (const rule of [undefined, ...TRACKING_RULES[mode]]) {
    const { states, violation, trace } = search(trackingModel(mode, rule));
    const name = rule === undefined ? mode : `${mode} without "${rule}"`;
    t.equal(violation, rule && 'stale', `${name} (${states} states)`, { trace });
  }

for (const rule of [undefined, ...SYNC_RULES]) {
  const { states, violation, trace } = search(syncModel(rule));
  const name = rule === undefined ? 'sync' : `sync without "${rule}"`;
  t.equal(violation, rule && 'missed', `${name} (${states} states)`, { trace });
}
