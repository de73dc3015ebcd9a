/** What the workload needs of a queue of any type. Each method draws its commands at random, and records their results. */
import type { Consumer, WaitPlan } from './consumer.ts';
import type { Layout } from './layout.ts';
import type { Disturbances, Verdict } from './records.ts';
import type { Sender } from './sender.ts';

export interface Queue {
  readonly layout: Layout;
  /** @returns whether the queue is ready for consumers. */
  prepare?(sender: Sender): Promise<boolean>;
  /** @returns whether the queue certainly had a job for its consumers afterwards. */
  push(sender: Sender): Promise<boolean>;
  take(consumer: Consumer, plan: WaitPlan, sender: Sender): Promise<void>;
  /** Reads the whole queue. @returns whether that succeeded. */
  inspect(sender: Sender): Promise<boolean>;
  /** Needs an inspection after the last push and take. */
  check(disturbances: Disturbances): Verdict;
}
