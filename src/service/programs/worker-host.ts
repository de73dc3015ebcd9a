/** Loads programs on the worker, with stand-ins for the parts of the service that they use. */

import { assert, definite } from '../../base/errors.ts';
import { FROM_REDIS, type Origin } from '../../base/origin.ts';
import { SeededRandom } from '../../base/seeded-random.ts';
import { spend } from '../../base/work-meter.ts';
import type { Random } from '../../ports/random.ts';
import type { Ask } from '../../ports/worker.ts';
import type { ProgramLoader } from '../../transactions/long/worker-run.ts';
import { CallerAccess } from '../access/caller-access.ts';
import { Grants } from '../access/grants.ts';
import { KeyChecks } from '../access/key-checks.ts';
import type { ChannelKind, MessageSink } from '../channels.ts';
import { requirePublishable } from '../channels.ts';
import { Collections } from '../execution/collections.ts';
import type { NodeServices, NodeSettings, ServiceReply } from '../program-node.ts';
import type { WorkerInput } from './encoding.ts';
import type { Loader } from './host.ts';

export interface WorkerService {
  readonly origin: Origin;
  readonly settings: NodeSettings;
  readonly random: Random;
  /** The buffers that the program has lent. */
  readonly lent: readonly Uint8Array[];
  readonly access: CallerAccess;
  readonly checks: KeyChecks;
  readonly collections: Collections;
  readonly pubsub: Pick<MessageSink, 'requireRoom' | 'expectedReceivers'> & {
    requirePublishable(kind: ChannelKind, channelBytes: number, payloadBytes: number): void;
  };
}

/** A question takes a turn of the event loop. */
const QUESTION_STEPS = 5000;

export function workerLoader(loaders: readonly Loader<WorkerService>[]): ProgramLoader {
  return ({ program: given, lent, seed }, ask) => {
    const program = given as WorkerInput;
    const service = { ...serviceOf(program, new SeededRandom(seed), servicesOf(ask)), lent };
    const run = loaders.find(({ name }) => name === program.kind)?.load(program.input, service);
    assert(typeof run === 'function', 'the worker loads every kind of program, at once');
    return { access: service.checks, run: (view) => view.inDatabase(program.database, () => run(view)) };
  };
}

function servicesOf(ask: Ask): NodeServices {
  const asking =
    (name: keyof NodeServices) =>
    (...args: unknown[]) => {
      spend(QUESTION_STEPS);
      const { value, error } = ask([name, ...args]) as ServiceReply;
      if (error !== undefined) throw definite(error[0], error[1]);
      return value as never;
    };
  return {
    logDenial: asking('logDenial'),
    receiversOf: asking('receiversOf'),
    issueHandle: asking('issueHandle'),
    resolveHandle: asking('resolveHandle'),
  };
}

function serviceOf(program: WorkerInput, random: Random, node: NodeServices): Omit<WorkerService, 'lent'> {
  const { origin, address, settings } = program;
  const principal = { name: program.user, grants: new Grants(program.rules) };
  const logins = {
    initialPrincipal: principal,
    logIn: () => Promise.reject(definite('INTERNAL', 'a program cannot log in')),
    denials: { add: node.logDenial },
  };
  const access = new CallerAccess({ principal, origin, address }, logins, { audit() {} });
  const receivers = new Map<string, number>();
  return {
    origin,
    settings,
    random,
    access,
    checks: new KeyChecks(access, origin !== FROM_REDIS),
    collections: new Collections({
      bytesMax: settings.collectionBytesMax,
      clock: settings,
      random,
      placement: () => settings.placement,
      scanHandles: { issue: node.issueHandle, resolve: node.resolveHandle },
    }),
    pubsub: {
      requirePublishable: (...sizes) => requirePublishable(settings.placement, ...sizes),
      requireRoom() {},
      expectedReceivers({ kind, channel }) {
        const topic = `${kind} ${channel}`;
        if (!receivers.has(topic)) receivers.set(topic, node.receiversOf(kind, channel));
        return receivers.get(topic)!;
      },
    },
  };
}
