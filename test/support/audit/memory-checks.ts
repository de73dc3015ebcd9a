/** Checks that each copy that a node keeps in memory agrees with its engine. A damaged record agrees with anything. */
import { equalBytes, readU64, viewOf } from '../../../src/base/bytes.ts';
import type { Slot } from '../../../src/ring/slot.ts';
import { floorKey } from '../../../src/storage/keyspace.ts';
import { SlotTrees } from '../../../src/storage/trees/slot-trees.ts';
import { recordVersion } from '../../../src/version/record.ts';
import { formatVersion, isSameVersion } from '../../../src/version/version.ts';
import { type AuditedKey, covers, keyText, type Stored, storedText } from './audited-keys.ts';
import type { AuditedNode, Blame } from './audited-node.ts';

const scratch = new SlotTrees();

export function checkMemory(node: AuditedNode, blame: Blame): void {
  checkRecords(node, blame);
  checkLoggedVersions(node, blame);
  if (!node.isIdle) return;
  checkPromises(node, blame);
  for (const [slot, keys] of node.keys.bySlot) {
    checkTree(node, slot, keys, blame);
    checkCollectedTime(node, slot, blame);
  }
}

/** @returns what the engine holds, if that does not agree. */
function mismatch(
  node: AuditedNode,
  key: AuditedKey,
  agrees: (stored: Stored) => boolean,
): string | undefined {
  if (agrees(node.stored(key))) return undefined;
  const stored = node.read(key);
  return stored.kind === 'damage' || agrees(stored) ? undefined : `its engine has ${storedText(stored)}`;
}

function checkRecords(node: AuditedNode, blame: Blame): void {
  const { store, committer } = node.parts;
  store.forEachInMemory((bytes, record, seq, isHeaderOnly) => {
    const key = node.keys.find(bytes);
    if (key === undefined || seq > committer.committedSeq) return;
    const problem = mismatch(node, key, (stored) => {
      if (!('bytes' in stored)) return false;
      return isHeaderOnly
        ? isSameVersion(stored.version, recordVersion(record))
        : equalBytes(stored.bytes, record);
    });
    if (problem === undefined) return;
    const cached = formatVersion(recordVersion(record));
    blame('cache', `${node.name} caches ${keyText(key)} with version ${cached}, but ${problem}`);
  });
}

function checkLoggedVersions(node: AuditedNode, blame: Blame): void {
  const { versions } = node.parts;
  for (const key of node.keys) {
    if (!versions.find(key.ref)) continue;
    const version = recordVersion(versions.header.bytes);
    const problem = mismatch(
      node,
      key,
      (stored) => 'version' in stored && isSameVersion(stored.version, version),
    );
    if (problem !== undefined)
      blame(
        'logged version',
        `${node.name} lists ${keyText(key)} as ${formatVersion(version)}, but ${problem}`,
      );
  }
}

/** Only a record at or above its ballot ends a promise. */
function checkPromises(node: AuditedNode, blame: Blame): void {
  for (const key of node.keys) {
    const promise = node.parts.promises.blockerOf(key.ref, 0, 0);
    if (promise?.hasEnded !== true || node.removed.has(key)) continue;
    const problem = mismatch(node, key, (stored) => covers(key, stored, promise));
    if (problem !== undefined)
      blame(
        'promise',
        `${node.name} has ended its promise ${formatVersion(promise)} for ${keyText(key)}, but ${problem}`,
      );
  }
}

function checkTree(node: AuditedNode, slot: Slot, keys: readonly AuditedKey[], blame: Blame): void {
  const { trees } = node.parts;
  if (!trees.isBuilt(slot)) return;
  const actual = treeText(trees, slot);
  const expected = (read: (key: AuditedKey) => Stored): string => {
    scratch.beginBuilding(slot);
    for (const key of keys) {
      const stored = read(key);
      if (stored.kind === 'damage') return actual;
      if ('bytes' in stored) scratch.add(key.ref, stored.bytes, 0);
    }
    scratch.finishBuilding(slot);
    return treeText(scratch, slot);
  };
  if (expected((key) => node.stored(key)) === actual) return;
  const fromEngine = expected((key) => node.read(key));
  if (fromEngine !== actual)
    blame(
      'tree',
      `the tree of slot ${slot} on ${node.name} has ${actual}, but its engine gives ${fromEngine}`,
    );
}

function treeText(trees: SlotTrees, slot: Slot): string {
  return `root ${trees.rootHi(slot)}, ${trees.recordsIn(slot)} records and ${trees.tombstonesIn(slot)} tombstones`;
}

function checkCollectedTime({ name, parts, engine }: AuditedNode, slot: Slot, blame: Blame): void {
  const collected = parts.gcWatermarks.collected(slot);
  if (collected === 0) return;
  let bytes: Uint8Array | undefined;
  try {
    bytes = engine.getSync(floorKey(slot));
  } catch {
    return;
  }
  const stored = bytes === undefined ? 0 : readU64(viewOf(bytes), 0);
  if (stored !== collected)
    blame(
      'watermark',
      `${name} has collected slot ${slot} up to ${collected}, but its engine says ${stored}`,
    );
}
