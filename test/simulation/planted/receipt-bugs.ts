/** The rules that make retries safe (`src/replication/receipts/`), one broken at a time. The explorer finds each with the real client library. */
import { FROM_NODE } from '../../../src/base/origin.ts';
import { Dispatcher } from '../../../src/client/dispatcher.ts';
import type { Request } from '../../../src/client/transport/request.ts';
import { RequestIds } from '../../../src/client/transport/request-ids.ts';
import { RequestTable } from '../../../src/client/transport/request-table.ts';
import { AtomicBatch } from '../../../src/replication/atomic/batch.ts';
import { FastPath } from '../../../src/replication/atomic/fast-path.ts';
import { COMPUTE, PromiseQuorum, WRITE_BACK } from '../../../src/replication/atomic/promise-quorum.ts';
import { Proposer } from '../../../src/replication/atomic/proposer.ts';
import { ReceiptTable } from '../../../src/replication/atomic/receipts/receipt-table.ts';
import { RESEND, UNKNOWN, WriteQuorum } from '../../../src/replication/coordinator/write-quorum.ts';
import { RecoveringSlots } from '../../../src/replication/recovery/recovering-slots.ts';
import { Executor } from '../../../src/service/execution/executor.ts';
import { type GivenPlan, ORDER_ONLY } from '../../explorer/exploration.ts';
import { explored, type Finder } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { EXECUTED_TWICE, NOT_COMMITTED, NOT_LINEARIZABLE } from './violations.ts';

const HOUR_MS = 3_600_000;

/** Short explorations of one plot, without other faults and with equal clocks. */
function plotted(strategy: string, given: GivenPlan = {}): Finder {
  const calm = { steps: 42, weights: ORDER_ONLY, skewMs: 0, isSettled: true };
  return explored({ strategy, isAtomic: true, isLevelHeld: false, ...calm, ...given });
}

function together(...restores: readonly (() => void)[]): () => void {
  return () => {
    for (const restore of restores) restore();
  };
}

/** What the planted bugs use of the protected members of {@link Proposer}. */
interface ProposerInternals {
  readonly responder: AtomicBatch;
  step(): void;
}

/** Applies a patch only while a coordinator works on a batch that has a request for which `applies` is true. */
function whileCoordinating(applies: (isRetry: boolean) => boolean, plant: () => () => void): () => void {
  const prototype = Proposer.prototype as unknown as ProposerInternals;
  const { step } = prototype;
  return patch(prototype, {
    step() {
      const isAffected = this.responder.waiting.some(
        ({ operation: { request } }) => request && applies(request.isRetry),
      );
      const restore = isAffected ? plant() : undefined;
      try {
        step.call(this);
      } finally {
        restore?.();
      }
    },
  });
}

const receiptIgnored: PlantedBug = {
  name: 'retries: the coordinator does not look for a receipt',
  run: plotted('late retry'),
  violation: EXECUTED_TWICE,
  plant: () => patch(ReceiptTable.prototype, { find: () => undefined }),
};

const versionNotKept: PlantedBug = {
  name: 'retries: a receipt is answered with another version than its request wrote',
  run: plotted('late retry'),
  violation: EXECUTED_TWICE,
  plant() {
    const { find } = ReceiptTable.prototype;
    return patch(ReceiptTable.prototype, {
      find(request) {
        const receipt = find.call(this, request);
        return receipt && { ...receipt, time: request.stamp - 1 };
      },
    });
  },
};

const acknowledgedIgnored: PlantedBug = {
  name: 'retries: a request runs although its client has acknowledged it',
  run: plotted('late after its receipt'),
  violation: EXECUTED_TWICE,
  plant: () => patch(ReceiptTable.prototype, { isAcknowledged: () => false }),
};

function horizonIgnored(isRetry: boolean): () => void {
  const { isBehindHorizon } = ReceiptTable.prototype;
  return patch(ReceiptTable.prototype, {
    isBehindHorizon(request) {
      return request.isRetry !== isRetry && isBehindHorizon.call(this, request);
    },
  });
}

const retryHorizonIgnored: PlantedBug = {
  name: 'retries: a retry runs although its stamp is behind the horizon',
  run: plotted('overwritten at once'),
  violation: EXECUTED_TWICE,
  plant: () => horizonIgnored(true),
};

const firstHorizonIgnored: PlantedBug = {
  name: 'retries: a first attempt runs although its stamp is behind the horizon',
  run: plotted('late first attempt'),
  violation: EXECUTED_TWICE,
  plant: () => horizonIgnored(false),
};

const writtenBelowStamp: PlantedBug = {
  name: 'retries: a record is written below the stamp of its request',
  run: plotted('overwritten at once'),
  violation: EXECUTED_TWICE,
  plant: () => patch(AtomicBatch.prototype, { highestStamp: () => 0 }),
};

const fastPathBelowStamp: PlantedBug = {
  name: 'retries: the fast path writes below the stamp of a request',
  run: plotted('overwritten at once'),
  violation: EXECUTED_TWICE,
  plant() {
    const { baseOf } = FastPath.prototype;
    const { highestStamp } = AtomicBatch.prototype;
    // The fast path compares the stamp right after it has found the record to follow.
    let isOnFastPath = false;
    return together(
      patch(FastPath.prototype, {
        baseOf(key, epoch) {
          const end = baseOf.call(this, key, epoch);
          isOnFastPath = end !== undefined;
          return end;
        },
      }),
      patch(AtomicBatch.prototype, {
        highestStamp() {
          const stamp = isOnFastPath ? 0 : highestStamp.call(this);
          isOnFastPath = false;
          return stamp;
        },
      }),
    );
  },
};

const noChangeNoReceipt: PlantedBug = {
  name: 'retries: a retry that changes nothing leaves no receipt',
  run: plotted('late after no change'),
  violation: NOT_LINEARIZABLE,
  plant: () => patch(AtomicBatch.prototype, { needsReceipt: (_request, hasChanged) => hasChanged }),
};

const evictionKeepsRetryHorizon: PlantedBug = {
  name: 'retries: evicting a receipt does not raise the retry horizon',
  run: plotted('retry after eviction', { skewMs: HOUR_MS }),
  violation: EXECUTED_TWICE,
  plant: () =>
    patch(ReceiptTable.prototype, {
      onEvicted({ retryStamp }) {
        this.raiseHorizons(retryStamp, retryStamp);
      },
    }),
};

const evictionKeepsFirstHorizon: PlantedBug = {
  name: 'retries: evicting the receipt of a retry does not raise the first-attempt horizon',
  run: plotted('late after its receipt', { skewMs: HOUR_MS }),
  violation: EXECUTED_TWICE,
  plant: () =>
    patch(ReceiptTable.prototype, {
      onEvicted({ stamp }) {
        this.raiseHorizons(stamp, 0);
      },
    }),
};

const watermarkIgnored: PlantedBug = {
  name: 'retries: the horizons of an absent key ignore the tombstone GC watermark',
  run: plotted('late after collection'),
  violation: EXECUTED_TWICE,
  plant: () => patch(PromiseQuorum.prototype, { onWatermark() {} }),
};

const oldTombstoneTrusted: PlantedBug = {
  name: 'retries: the horizons of a tombstone ignore the tombstone GC watermark',
  run: plotted('late after an old tombstone'),
  violation: EXECUTED_TWICE,
  plant() {
    const { of } = ReceiptTable;
    return patch(ReceiptTable, {
      of: (record, version, watermark) => of(record, version, version.time === 0 ? watermark : 0),
    });
  },
};

/** Replicas do not report how far they have collected. */
function watermarkNotReported(): () => void {
  const { ownReport: ownWord } = RecoveringSlots.prototype;
  return patch(RecoveringSlots.prototype, {
    ownReport(asked) {
      return { ...ownWord.call(this, asked), collected: [], watermarks: [] };
    },
  });
}

const rebuiltWithoutWatermark: PlantedBug = {
  name: 'retries: a rebuilt replica does not inherit the tombstone GC watermark',
  run: plotted('late after wipes'),
  violation: EXECUTED_TWICE,
  plant: watermarkNotReported,
};

const movedWithoutWatermark: PlantedBug = {
  name: 'retries: a new owner of a slot does not inherit the tombstone GC watermark',
  run: plotted('late after a move'),
  violation: EXECUTED_TWICE,
  plant: watermarkNotReported,
};

const answeredFromMinority: PlantedBug = {
  name: 'retries: a retry is answered from a record that is not committed',
  run: plotted('receipt at one replica'),
  violation: NOT_COMMITTED,
  plant() {
    const { decide } = PromiseQuorum.prototype;
    const trustingAnyBase = () =>
      patch(PromiseQuorum.prototype, {
        isBaseCommitted: true,
        decide(open) {
          const decision = decide.call(this, open);
          return decision === WRITE_BACK ? COMPUTE : decision;
        },
      });
    return whileCoordinating((isRetry) => isRetry, trustingAnyBase);
  },
};

const unknownOutcomeRerun: PlantedBug = {
  name: 'retries: the coordinator reruns a proposal with an unknown outcome as a first attempt',
  run: plotted('outcome unknown'),
  violation: EXECUTED_TWICE,
  plant() {
    const { decide } = WriteQuorum.prototype;
    const rerunning = () =>
      patch(WriteQuorum.prototype, {
        decide() {
          const decision = decide.call(this);
          return decision === UNKNOWN ? RESEND : decision;
        },
      });
    return whileCoordinating((isRetry) => !isRetry, rerunning);
  },
};

const abandonedReplyRead: PlantedBug = {
  name: 'retries: the client accepts the reply to a first attempt after it has sent a retry',
  run: plotted('late reply'),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { onReply } = Dispatcher.prototype;
    const { attempt } = RequestIds.prototype;
    const { find } = RequestTable.prototype;
    /** By connection and frame id. */
    const sent = new WeakMap<object, Map<number, Request>>();
    let answered: Request | undefined;
    return together(
      patch(RequestIds.prototype, {
        attempt(request, connection, nowMs) {
          sent.set(connection, (sent.get(connection) ?? new Map()).set(request.id, request));
          return attempt.call(this, request, connection, nowMs);
        },
      }),
      patch(RequestTable.prototype, {
        find(id) {
          return answered ?? find.call(this, id);
        },
      }),
      patch(Dispatcher.prototype, {
        onReply(connection, frame) {
          const request = sent.get(connection)?.get(frame.id);
          answered = request?.state.kind === 'sent' ? request : undefined;
          onReply.call(this, answered?.connection ?? connection, frame);
          answered = undefined;
        },
      }),
    );
  },
};

const startsOverInDoubt: PlantedBug = {
  name: 'retries: the client starts over after a refusal although an earlier attempt is unanswered',
  run: plotted('overwritten at once'),
  violation: EXECUTED_TWICE,
  plant() {
    const { onReply } = RequestIds.prototype;
    return patch(RequestIds.prototype, {
      onReply(request, connection, reply) {
        if (reply.refused === true) request.clearDoubt();
        onReply.call(this, request, connection, reply);
      },
    });
  },
};

const forwarderStartsOver: PlantedBug = {
  name: 'retries: a node retries a forwarded operation without its request id',
  run: plotted('late forwarded attempt'),
  violation: EXECUTED_TWICE,
  plant() {
    const { write } = Executor.prototype;
    return patch(Executor.prototype, {
      write(key, operation, execution, reroute) {
        const isForwardersRetry =
          execution.terms.origin === FROM_NODE && execution.identity?.request?.isRetry === true;
        return write.call(
          this,
          key,
          operation,
          isForwardersRetry ? { ...execution, identity: undefined } : execution,
          reroute,
        ) as never;
      },
    });
  },
};

export const RECEIPT_BUGS: readonly PlantedBug[] = [
  receiptIgnored,
  versionNotKept,
  acknowledgedIgnored,
  retryHorizonIgnored,
  firstHorizonIgnored,
  writtenBelowStamp,
  fastPathBelowStamp,
  noChangeNoReceipt,
  evictionKeepsRetryHorizon,
  evictionKeepsFirstHorizon,
  watermarkIgnored,
  oldTombstoneTrusted,
  rebuiltWithoutWatermark,
  movedWithoutWatermark,
  answeredFromMinority,
  unknownOutcomeRerun,
  abandonedReplyRead,
  startsOverInDoubt,
  forwarderStartsOver,
];
