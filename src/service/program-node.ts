/** What a program on the worker needs of its node: some settings, which travel with it, and a few services, which it asks for. */

import { KvError } from '../base/errors.ts';
import type { Availability } from '../membership/availability.ts';
import { majority } from '../membership/config/cluster-config.ts';
import type { WorkLimits } from '../scheduling/work-budget.ts';
import { type PlainError, plainError } from '../transactions/long/messages.ts';
import type { Authenticator } from './access/authenticator.ts';
import type { ChannelKind, MessageSink } from './channels.ts';
import type { Collections } from './execution/collections.ts';
import type { Executor } from './execution/executor.ts';

export interface NodeSettings {
  readonly placement: Availability;
  readonly collectionBytesMax: number;
  readonly requestBytesMax: number;
  readonly workLimits: WorkLimits;
  readonly doubtMs: number;
  readonly copiesPerTransaction: number;
}

/** They take and return plain data, and may throw a KvError. */
export interface NodeServices {
  logDenial: Authenticator['denials']['add'];
  /** Also requires room for a message. */
  receiversOf(kind: ChannelKind, channel: string): number;
  issueHandle(cursor: string): number;
  resolveHandle(handle: number): string | undefined;
}

type ServiceCall = readonly [name: keyof NodeServices, ...args: unknown[]];
export type ServiceReply = { readonly value?: unknown; readonly error?: PlainError };

export interface ProgramNode {
  settings(): NodeSettings;
  answer(call: unknown): ServiceReply;
}

interface NodeParts {
  readonly executor: Executor;
  readonly authenticator: Authenticator;
  readonly collections: Collections;
  readonly messageSink: MessageSink;
}

export function programNodeOf(parts: NodeParts): ProgramNode {
  const { executor, authenticator, collections, messageSink } = parts;
  const { coordinator, clock } = executor;
  const services: NodeServices = {
    logDenial: (denial) => authenticator.denials.add(denial),
    receiversOf(kind, channel) {
      messageSink.requireRoom();
      return coordinator.work.runNow(() =>
        messageSink.expectedReceivers({ kind, channel, payload: new Uint8Array(0) }),
      );
    },
    issueHandle: (cursor) => collections.scanHandles.issue(cursor),
    resolveHandle: (handle) => collections.scanHandles.resolve(handle),
  };
  return {
    settings: () => ({
      placement: { epoch: coordinator.placement.epoch, featureLevel: coordinator.placement.featureLevel },
      collectionBytesMax: collections.bytesMax,
      requestBytesMax: coordinator.memory.ledger.requestBytesMax,
      workLimits: coordinator.work.limits,
      doubtMs: clock.doubtMs,
      copiesPerTransaction: majority(coordinator.placement.owners(0).length),
    }),
    answer(call) {
      const [name, ...args] = call as ServiceCall;
      try {
        return { value: (services[name] as (...args: unknown[]) => unknown)(...args) };
      } catch (error) {
        if (error instanceof KvError) return { error: plainError(error) };
        throw error;
      }
    },
  };
}
