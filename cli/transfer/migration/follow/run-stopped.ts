import { UsageError } from '../../../usage-error.ts';

/** Ends a following run. After any other failure of a side, the run connects again. */
export class RunStopped extends UsageError {}
