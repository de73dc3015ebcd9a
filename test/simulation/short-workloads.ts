/** The workloads that need no checker: each has its own database, and judges every round as it ends. */
import { Caches } from './caches.ts';
import { Calls } from './calls.ts';
import { Crowds } from './crowds.ts';
import { Loads } from './loads.ts';
import { Ranges } from './ranges.ts';

export const SHORT_WORKLOADS = { caches: Caches, calls: Calls, crowds: Crowds, loads: Loads, ranges: Ranges };
export type ShortWorkloadName = keyof typeof SHORT_WORKLOADS;
