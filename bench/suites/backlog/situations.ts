/** All situations, for the benchmark and for the tests that run them at a small size. */
import { BLOCKED_SITUATIONS } from './blocked.ts';
import { BULKY_SITUATIONS } from './bulky.ts';
import { BULLMQ_SITUATIONS } from './bullmq.ts';
import { COLLECTION_SITUATIONS } from './collections.ts';
import { TRANSACTION_SITUATIONS } from './transactions.ts';

export const SITUATIONS = {
  ...TRANSACTION_SITUATIONS,
  ...COLLECTION_SITUATIONS,
  ...BLOCKED_SITUATIONS,
  ...BULLMQ_SITUATIONS,
  ...BULKY_SITUATIONS,
};

export type SituationName = keyof typeof SITUATIONS;
