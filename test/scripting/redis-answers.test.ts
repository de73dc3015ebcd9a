/** The engine answers as Redis 7.0 does. */
import t from 'tap';
import { REDIS_ANSWERS } from './redis-answers.ts';
import { answer } from './rig.ts';

for (const [topic, cases] of Object.entries(REDIS_ANSWERS))
  t.test(topic, async (t) => {
    t.strictSame(
      cases.map(([script]) => [script, answer(script)]),
      cases,
    );
  });
