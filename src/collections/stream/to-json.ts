/** Writes the JSON form of a stream or a fragment. Its lists are not nested, so that it can be split between any two rows. */
import { spend } from '../../base/work-meter.ts';
import { type Conversion, isUtf8 } from '../json-strings.ts';
import { ROW_SECTIONS } from './fragment.ts';
import { formatId } from './id.ts';
import {
  decodeAll,
  decodeConsumer,
  decodeEntry,
  decodeGroup,
  decodePending,
  decodeState,
  SECTION,
} from './layout.ts';

/** Times are in ms since 1970. Empty lists other than `entries` are omitted. Ids are never in base64. */
export interface StreamContents {
  /** By default, that of the last entry. */
  readonly lastId?: string;
  readonly maxDeletedId?: string;
  readonly entriesAdded?: number;
  readonly groups?: readonly { name: string; lastId: string; entriesRead?: number | null }[];
  readonly consumers?: readonly { group: string; name: string; seenAt: number }[];
  readonly pending?: readonly {
    group: string;
    id: string;
    consumer: string;
    deliveredAt: number;
    deliveries: number;
  }[];
  /** In `fields`, each name is followed by its value. */
  readonly entries: readonly { id: string; fields: readonly string[] }[];
}

/** The strings of a section, in runs that are not empty. */
export type SectionReader = (section: number) => Iterable<readonly string[]>;

type RowWriter = (key: string, value: string, convert: Conversion) => object;

const ROW_STEPS = 80;
const FIELD_STEPS = 10;
const NAMES = Object.keys(SECTION);

const WRITERS: Readonly<Record<number, RowWriter>> = {
  [SECTION.state](key, value) {
    const { lastId, maxDeletedId, entriesAdded } = decodeState(key, value);
    return { lastId: formatId(lastId), maxDeletedId: formatId(maxDeletedId), entriesAdded };
  },
  [SECTION.groups](key, value, convert) {
    const { name, lastId, entriesRead = null } = decodeGroup(key, value);
    return { name: convert(name), lastId: formatId(lastId), entriesRead };
  },
  [SECTION.consumers](key, value, convert) {
    const { group, name, seenMs } = decodeConsumer(key, value);
    return { group: convert(group), name: convert(name), seenAt: seenMs };
  },
  [SECTION.pending](key, value, convert) {
    const { group, id, consumer, deliveredMs, deliveries } = decodePending(key, value);
    return {
      group: convert(group),
      id: formatId(id),
      consumer: convert(consumer),
      deliveredAt: deliveredMs,
      deliveries,
    };
  },
  [SECTION.entries](key, value, convert) {
    const { id, fields } = decodeEntry(key, value);
    spend(fields.length * FIELD_STEPS);
    return { id: formatId(id), fields: fields.map(convert) };
  },
};

/** The text of the {@link StreamContents}, a run at a time. */
export function* streamJsonPieces(
  read: SectionReader,
  convert: Conversion,
  stringify: (json: unknown) => string = JSON.stringify,
): Generator<string> {
  yield '{';
  for (const section of ROW_SECTIONS) {
    const opening = `"${NAMES[section]}":[`;
    let isOpen = false;
    for (const strings of read(section)) {
      const rows = stringify(rowsOf(section, strings, convert)).slice(1, -1);
      if (section === SECTION.state) yield `${rows.slice(1, -1)},`;
      else {
        yield (isOpen ? ',' : opening) + rows;
        isOpen = true;
      }
    }
    if (section === SECTION.entries) yield `${isOpen ? '' : opening}]}`;
    else if (isOpen) yield '],';
  }
}

/** Yields after each run whether all names, fields and values so far are UTF-8. */
export function* checkStreamText(read: SectionReader): Generator<boolean> {
  let isText = true;
  const check: Conversion = (bytes) => {
    isText &&= isUtf8(bytes);
    return bytes;
  };
  for (const section of ROW_SECTIONS)
    for (const strings of read(section)) {
      rowsOf(section, strings, check);
      yield isText;
    }
}

function rowsOf(section: number, strings: readonly string[], convert: Conversion): object[] {
  spend((strings.length / 2) * ROW_STEPS);
  return decodeAll(strings, (key, value) => WRITERS[section]!(key, value, convert));
}
