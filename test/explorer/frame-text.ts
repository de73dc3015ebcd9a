/** What frames say, in words. Versions are named by the values that they brought. */

import { readU64 } from '../../src/base/bytes.ts';
import { isSystemKey } from '../../src/base/system-keys.ts';
import { decodeValue } from '../../src/collections/collection.ts';
import { holdsCollection, holdsRoot, isProvisional } from '../../src/version/record.ts';
import { EXPIRED_BIT, VERSION_BYTES } from '../../src/version/version.ts';
import { isSame, readReplicaCompare, VersionList } from '../../src/wire/comparison-messages.ts';
import { readError } from '../../src/wire/error-message.ts';
import type { Frame } from '../../src/wire/frame.ts';
import {
  AnswerList,
  KeyList,
  NO_RECORD,
  NOT_IN_MEMORY,
  readLookedUp,
  readReplicaLookup,
  WANTS_RECORD,
} from '../../src/wire/lookup-messages.ts';
import {
  APPLIED,
  COMPARED,
  ERROR,
  FLAG_BARRED,
  FLAG_RELEASE,
  FLAG_REPAIR,
  LOOKED_UP,
  READ_RECORD,
  READ_SAME,
  READ_VERSION,
  REPLICA_APPLY,
  REPLICA_COMPARE,
  REPLICA_COMPARE_KEYS,
  REPLICA_LOOKUP,
  REPLICA_PROMISE,
  REPLICA_READ,
  STALE,
  typeName,
  UNSURE,
} from '../../src/wire/message-type.ts';
import {
  REPLICA_PREFIX_BYTES,
  REPLICA_PROMISE_BYTES,
  REPLY_PREFIX_BYTES,
  readBallotNodeField,
  readBallotTimeField,
  readHaveNodeField,
  readHaveTimeField,
  readReplyNodeField,
  readReplyTimeField,
} from '../../src/wire/replica-messages.ts';
import { decodeRecord } from '../support/decoded-record.ts';
import type { Answer } from '../support/frame-client.ts';
import { valueText } from '../support/watch-recorder.ts';
import { withFrame } from '../support/wire.ts';

export class FrameText {
  readonly #names = new Map<string, string>();
  readonly #named = new VersionList();

  of(bytes: Uint8Array): string {
    return withFrame(Uint8Array.from(bytes), (frame) => `${this.#text(frame)} (#${frame.id})`);
  }

  #text(frame: Frame): string {
    const key = keyText(frame.key());
    switch (frame.type) {
      case REPLICA_READ:
        return `what do you have of ${key}? I have ${this.#name(readHaveTimeField(frame), readHaveNodeField(frame))}`;
      case REPLICA_APPLY: {
        const what = this.#record(frame.body().subarray(REPLICA_PREFIX_BYTES));
        return `${frame.flags & FLAG_REPAIR ? 'you are behind, take' : 'take'} ${what} for ${key}`;
      }
      case REPLICA_PROMISE: {
        const ballot = `${readBallotTimeField(frame)}.${readBallotNodeField(frame)}`;
        if (frame.flags & FLAG_RELEASE) return `I gave version ${ballot} up`;
        const base = frame.body().subarray(REPLICA_PROMISE_BYTES);
        const taking = base.length === 0 ? '' : `take ${this.#record(base)}, and `;
        return `${taking}promise to take nothing below version ${ballot} for ${key}`;
      }
      case REPLICA_COMPARE_KEYS:
      case REPLICA_COMPARE: {
        readReplicaCompare(frame, this.#named);
        const { count, time, node } = this.#named;
        const names = Array.from({ length: count }, (_, i) => this.#name(time[i]!, node[i]!));
        return `which of these do you have, too: ${names.join(', ')}?`;
      }
      case COMPARED:
        return `I have those with a 1: ${Array.from({ length: 8 }, (_, i) => Number(isSame(frame, i))).join('')}`;
      case REPLICA_LOOKUP: {
        const listed = new KeyList();
        readReplicaLookup(frame, listed);
        const keys = Array.from({ length: listed.count }, (_, i) => {
          const name = Buffer.from(
            frame.bytes.subarray(listed.starts[i], listed.starts[i]! + listed.lengths[i]!),
          );
          return `the ${(listed.wants[i]! & WANTS_RECORD) !== 0 ? 'record' : 'version'} of ${name}`;
        });
        return `send me ${keys.join(', ')}`;
      }
      case LOOKED_UP:
        return `I have ${this.#answers(frame).join(', ')}`;
      case READ_SAME:
        return 'I have the same';
      case READ_VERSION:
        return `I have ${this.#name(readReplyTimeField(frame), readReplyNodeField(frame))}`;
      case READ_RECORD:
        return `I have ${this.#record(frame.body().subarray(REPLY_PREFIX_BYTES))}, here it is`;
      case APPLIED:
        return 'I have taken it';
      case STALE:
        if (frame.flags & FLAG_BARRED)
          return `I have promised to wait for ${this.#name(readReplyTimeField(frame), readReplyNodeField(frame))}`;
        return `I have something newer: ${this.#name(readReplyTimeField(frame), readReplyNodeField(frame))}`;
      case UNSURE:
        return 'I have something newer, and may have had it';
      case ERROR:
        return `error: ${readError(frame).message}`;
      default:
        return typeName(frame.type);
    }
  }

  #answers(frame: Frame): string[] {
    const answers = new AnswerList();
    let count = 1;
    while (count < answers.starts.length && !readLookedUp(frame, count, answers)) count++;
    return Array.from({ length: count }, (_, i) => {
      const [start, length] = [answers.starts[i]!, answers.lengths[i]!];
      if (length >= NOT_IN_MEMORY) return 'no answer';
      if (length === NO_RECORD) return 'nothing';
      if (length > VERSION_BYTES) return this.#record(frame.bytes.subarray(start, start + length));
      return this.#name(readU64(frame.view, start), frame.view.getUint32(start + 8));
    });
  }

  #record(bytes: Uint8Array): string {
    const { version, tombstone, value } = decodeRecord(Uint8Array.from(bytes));
    const kind = tombstone ? 'a tombstone' : opaqueKindOf(bytes);
    const id = `${version.time}.${version.node}`;
    const known =
      this.#names.get(id) ??
      (kind === undefined
        ? valueText({ value: decodeValue(value, holdsCollection(bytes, 0)) })
        : `${kind} (${this.#names.size})`);
    this.#names.set(id, known);
    return known;
  }

  #name(time: number, node: number): string {
    if (time === 0) return 'nothing';
    const known = this.#names.get(`${time}.${node}`);
    if (known !== undefined) return known;
    const ended = this.#names.get(`${time}.${(node & ~EXPIRED_BIT) >>> 0}`);
    return ended === undefined ? `version ${time}.${node}` : `${ended}, expired`;
  }
}

function opaqueKindOf(record: Uint8Array): string | undefined {
  if (isProvisional(record, 0)) return 'a provisional record';
  return holdsRoot(record, 0) ? 'a root' : undefined;
}

function keyText(key: Uint8Array): string {
  const bytes = Buffer.from(key);
  return isSystemKey(key, 0, key.length)
    ? `system key …${bytes.toString('hex').slice(-8)}`
    : bytes.toString();
}

export function answerText(answer: Answer): string {
  switch (answer.kind) {
    case 'value':
      return answer.value;
    case 'error':
      return `${answer.code}${answer.definite ? ', it did not happen' : ', the outcome is unknown'}`;
    default:
      return answer.kind;
  }
}
