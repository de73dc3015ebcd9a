/** Escapes the characters with which text could control a terminal, or disguise other text. */

/** Control characters other than tabs and line endings, and bidirectional overrides. */
const CONTROLS = /(?!\r\n)[^\P{Cc}\n\t]|[\u202a-\u202e\u2066-\u2069]/gu;

/** What a single line of data must escape: all control characters, line separators, bidirectional overrides, and the backslash. */
export const UNSAFE = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069\\]/gu;

/** A character that JSON allows in a string gets a JSON escape, so JSON keeps its meaning. */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, (character) => {
    const hex = character.charCodeAt(0).toString(16);
    return character < ' ' ? `\\x${hex.padStart(2, '0')}` : `\\u${hex.padStart(4, '0')}`;
  });
}

/** JSON on one line, with every character escaped that is unsafe on a terminal. */
export function showJson(value: unknown): string {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replace(UNSAFE, (found) => (found === '\\' ? found : escaped(found)));
}
