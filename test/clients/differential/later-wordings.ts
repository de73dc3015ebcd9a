/** The errors that Redis 7.4 words otherwise than 7.0. `gateway/redis/recorded/` and the tests of the gateway check the later texts. */

const EARLIER_BY_LATER: readonly (readonly [later: RegExp, earlier: string])[] = [
  [
    /ACL failure in script: No permissions to access a channel/g,
    "The user executing the script can't publish to the channel mentioned in the command",
  ],
  [
    /NOPERM No permissions to access a (key|channel)/g,
    'NOPERM this user has no permissions to access one of the $1s used as arguments',
  ],
  [/NOPERM User \S+ has/g, 'NOPERM this user has'],
  [/User \S+ has no permissions/g, 'This user has no permissions'],
  [/Unbalanced '\w+' list of streams(.*?)'[$>]'/g, "Unbalanced XREAD list of streams$1'$$'"],
  [/The \+ ID is meaningless.*/g, 'Invalid stream ID specified as stream command argument'],
  [/Invalid log level/g, 'Invalid debug level'],
];

export function inWordsOfRedis70(text: string): string {
  return EARLIER_BY_LATER.reduce((result, [later, earlier]) => result.replace(later, earlier), text);
}
