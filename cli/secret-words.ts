/** Recognizes passwords in command lines, to keep them out of the history, error messages and the process list. */

/** A URL with credentials, or the same without a scheme. */
const CREDENTIALS = /(?<=quorals?:\/*)[^/].*@|(?<=:\/\/).*@/is;
const URL_START = /(quoral|redis|valkey)s?:\/|:\/\/.*@/is;
/** kvcli and kvd take secrets only in files, but other programs have such options. */
const PASSWORD_OPTION = /^--(\w+-)*(pass(word|wd|phrase)?|requirepass|secret|token|auth)(=|$)/i;
/** Words that a password may follow. `pass` stands for CONFIG SET requirepass and the like. */
const SECRET_COMMAND = /^(auth2?|setuser|passwd|requirepass|masterauth)$/i;

/**
 * Whether the words may include a password. Mistyped commands hold passwords too, so this looks at every word instead of
 * parsing the command, and errs on the side of yes.
 */
export function mayHoldSecret(words: readonly string[]): boolean {
  const [first, second] = words.map((word) => word.toLowerCase()).filter((word) => !word.startsWith('-'));
  if (first === 'user' && second !== undefined && second !== 'list') return true;
  return words.some(
    (word, i) =>
      SECRET_COMMAND.test(word) ||
      URL_START.test(word) ||
      PASSWORD_OPTION.test(word) ||
      (word.toLowerCase() === 'user' && words[i + 1] === 'add') ||
      (/^[<>]./.test(word) && words.slice(0, i).some((earlier) => /^acl$/i.test(earlier))),
  );
}

/** An argument without its password, if it has one. */
export function redacted(word: string): string {
  if (PASSWORD_OPTION.test(word)) return word.replace(/=.*/s, '=***');
  if (CREDENTIALS.test(word)) return word.replace(CREDENTIALS, '***@');
  // In a URL without a host, the password is where the port should be.
  return word.replace(/(?<=quorals?:\/\/[^:]*:)(?!\d+(,|\/?$)).*/is, '***');
}

/** Removes the passwords of `args` from a message that may quote them. */
export function redactedMessage(message: string, args: readonly string[]): string {
  return args.reduce((text, arg) => (arg === '' ? text : text.replaceAll(arg, () => redacted(arg))), message);
}
