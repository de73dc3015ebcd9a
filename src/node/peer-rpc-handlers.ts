/** The dispatch table of peer RPCs: maps each request type to the component that handles it. */

import { onAdvanceClock } from '../service/cluster/clock-advance.js';
import type { KeyCounts } from '../service/cluster/key-counts.js';
import type { ReplicaScan } from '../service/cluster/replica-scan.js';
import type { Forwarding } from '../service/forwarding.js';
import type { SharedScripts } from '../service/scripts/shared-scripts.js';
import {
  ADVANCE_CLOCK,
  BACKUP_HOLD,
  BACKUP_KEEP,
  BACKUP_RELEASE,
  BACKUP_RESUME,
  BARRIER,
  CALL_FATE,
  CALL_NOTE,
  CHANGES,
  COLLECT,
  COLLECT_PROMISE,
  CONFIG_ACCEPT,
  CONFIG_PREPARE,
  CONFIG_PULL,
  CONFIG_PUSH,
  CONTEND,
  COUNT_KEYS,
  EXPIRE_SLOTS,
  GOSSIP,
  HINT,
  HINTS_OFFER,
  INTEREST,
  JOIN,
  LEVEL_PREPARE,
  MOVE_PROGRESS,
  PROBE,
  PROBE_REQUEST,
  PUBLISH,
  PUSH_PULL,
  RECORDS,
  RECORDS_PUSH,
  REMEMBER,
  REPLICA_SCAN,
  SCRIPTS,
  TREE_DIGEST,
  TREE_KEYS,
  TREE_LEAVES,
  WATCH_POLL,
  WATCH_TARGETS,
} from '../wire/message-type.js';
import type { BackgroundTasks } from './background/background-tasks.js';
import type { PeerRpcHandlers } from './links/rpc-handler.js';
import type { NodeParts } from './node-parts.js';

export interface PeerRpcTargets
  extends Pick<
      NodeParts,
      | 'admission'
      | 'agreement'
      | 'backupViews'
      | 'clock'
      | 'handshake'
      | 'hybridClock'
      | 'legacy'
      | 'state'
      | 'transactions'
    >,
    BackgroundTasks {
  readonly counts: KeyCounts;
  readonly scan: ReplicaScan;
  readonly forwarding: Forwarding;
  readonly scripts: SharedScripts;
}

export function peerRpcHandlers(targets: PeerRpcTargets): PeerRpcHandlers {
  const { admission, agreement, state, detection, antiEntropyHandlers, hintReceiver, recovery, collector } =
    targets;
  const { detector } = detection;
  return {
    [JOIN]: (_link, body) => admission.onJoin(body),
    [CONFIG_PUSH]: (_link, body) => admission.onConfig(body),
    [CONFIG_PULL]: async () => ({ config: state.config }),
    [CONFIG_PREPARE]: (_link, body) => agreement.onPrepare(body),
    [CONFIG_ACCEPT]: (_link, body) => agreement.onAccept(body),
    [MOVE_PROGRESS]: async (_link, body) => targets.moving.onProgress(body),
    [LEVEL_PREPARE]: (_link, body) => targets.levelUpgrade.onPrepare(body),

    [PROBE]: (link, body) => detector.onProbe(link.name, body),
    [PROBE_REQUEST]: (link, body) => detector.onProbeRequest(link.name, body),
    [GOSSIP]: (link, body) => detector.onGossip(link.name, body),
    [PUSH_PULL]: (link, body) => detector.onPushPull(link.name, body),

    [HINTS_OFFER]: async (link, body) => hintReceiver.onOffer(link.name, body),
    [HINT]: (link, body) => hintReceiver.onHint(link.name, body),
    [TREE_DIGEST]: (_link, body) => antiEntropyHandlers.onDigest(body),
    [TREE_LEAVES]: (_link, body) => antiEntropyHandlers.onLeaves(body),
    [TREE_KEYS]: (_link, body) => antiEntropyHandlers.onKeys(body),
    [RECORDS]: (_link, body) => antiEntropyHandlers.onRecords(body),
    [RECORDS_PUSH]: (_link, body) => antiEntropyHandlers.onPush(body),
    [BARRIER]: (_link, body) => recovery.onBarrier(body),
    [COLLECT_PROMISE]: (_link, body) => collector.onPromise(body),
    [COLLECT]: (_link, body) => collector.onCollect(body),
    [EXPIRE_SLOTS]: (_link, body) => collector.onExpire(body),

    [INTEREST]: (link, body) => targets.pubsub.onInterest(link, body),
    [PUBLISH]: (link, body) => targets.pubsub.onPublish(link, body),

    [BACKUP_HOLD]: (_link, body) => targets.backupViews.onHold(body),
    [BACKUP_RESUME]: (_link, body) => targets.backupViews.onResume(body),
    [BACKUP_KEEP]: (_link, body) => targets.backupViews.onKeep(body),
    [BACKUP_RELEASE]: (_link, body) => targets.backupViews.onRelease(body),

    [WATCH_TARGETS]: (link, body) => targets.watchLinks.notifier.onTargets(link.name, body),
    [WATCH_POLL]: (link, body) => targets.watchLinks.notifier.onPoll(link.name, body),

    [CALL_NOTE]: (_link, body) => targets.legacy.onCallNote(body),
    [CALL_FATE]: (_link, body) => targets.legacy.onCallFate(body),
    [CHANGES]: (_link, body) => targets.forwarding.onChanges(body),
    [CONTEND]: (link, body) => targets.transactions.onContend(link.name, body),
    [SCRIPTS]: (_link, body) => targets.scripts.onRequest(body),
    [REMEMBER]: async (link, body) => targets.handshake.onRemember(link.member, body),
    [ADVANCE_CLOCK]: (_link, body) => onAdvanceClock(targets, body),
    [COUNT_KEYS]: (_link, body) => targets.counts.onCount(body),
    [REPLICA_SCAN]: (_link, body) => targets.scan.onScan(body),
  };
}
