import { AsyncLocalStorage } from 'node:async_hooks';
import { channel, tracingChannel } from 'node:diagnostics_channel';
import type { DiagnosticChannels } from '../ports/diagnostics.ts';

/** The process's channels of `node:diagnostics_channel`. */
export const diagnosticChannels: DiagnosticChannels = {
  channel,
  tracingChannel,
  captureContext: () => AsyncLocalStorage.snapshot(),
  runInBackground: AsyncLocalStorage.snapshot(),
};
