/** The constants of Redis's RDB format, which files and the payloads of DUMP share. */

/** The byte before a value. Redis and Valkey gave the codes from 22 on different meanings. */
export const TYPE = {
  string: 0,
  list: 1,
  set: 2,
  zsetWithTextScores: 3,
  hash: 4,
  zset: 5,
  module: 7,
  listZiplist: 10,
  setIntset: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listOfZiplists: 14,
  stream1: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listOfListpacks: 18,
  stream2: 19,
  setListpack: 20,
  stream3: 21,
  valkeyTimedHash: 22,
  valkeyPathHash: 23,
  timedHash: 24,
  timedHashListpack: 25,
  stream4: 26,
  stream5: 27,
  array: 28,
  templateListpack: 29,
  sharedTemplateListpack: 30,
  template: 31,
  sharedTemplate: 32,
  bitmap: 33,
  timedSetListpack: 34,
  timedSet: 35,
} as const;

/** Valkey continues its versions here, so that they cannot collide with those of Redis. */
export const VALKEY_VERSION_MIN = 80;

/** The first byte of a length or a string, unless it is below 0x80 and so begins a length of 6 or 14 bits. */
export const PREFIX = { u32: 0x80, u64: 0x81, int8: 0xc0, int16: 0xc1, int32: 0xc2, lzf: 0xc3 } as const;

/** How a node of a list holds its elements. */
export const CONTAINER = { plain: 1, packed: 2 } as const;

/** The flags of a stream's entry. */
export const ENTRY_FLAG = { deleted: 1, sameFields: 2 } as const;

export const CHECKSUM_BYTES = 8;
