/** All situations, for the benchmark and for the tests that run them at a small size. */
import { BLOCKED_SITUATIONS } from './blocked.js';
import { BULKY_SITUATIONS } from './bulky.js';
import { BULLMQ_SITUATIONS } from './bullmq.js';
import { COLLECTION_SITUATIONS } from './collections.js';
import { TRANSACTION_SITUATIONS } from './transactions.js';

export const SITUATIONS = {
  ...TRANSACTION_SITUATIONS,
  ...COLLECTION_SITUATIONS,
  ...BLOCKED_SITUATIONS,
  ...BULLMQ_SITUATIONS,
  ...BULKY_SITUATIONS,
};

export type SituationName = keyof typeof SITUATIONS;
