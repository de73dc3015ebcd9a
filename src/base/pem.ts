/**
 * Restores the layout of PEM text after editors, shells and secret stores. OpenSSL silently stops reading authorities
 * at the first one that is laid out differently.
 */

/** PEM is ASCII, so dropping NULs and byte order marks decodes UTF-16, even where it was appended to UTF-8. */
const ENCODING_MARKS = /[\0\ufeff\ufffd]/g;
const COMMENT_LINE = /^[ \t]*#.*/gm;
const ESCAPED_LINE_END = /\\[rn]/g;
const END_MARKER = /-----END [A-Z\d ]+-----/g;
const BLOCK = /^[ \t\u00a0"']*(-----BEGIN [A-Z\d ]+-----)([A-Za-z\d+/=\s]*)(?=-----END )/gm;

/** Damaged and encrypted blocks remain, for the caller or OpenSSL to report. */
export function normalizePem(pem: string | Uint8Array): string {
  return (typeof pem === 'string' ? pem : new TextDecoder().decode(pem))
    .replace(ENCODING_MARKS, '')
    .replace(/\r\n?/g, '\n')
    .replace(COMMENT_LINE, '')
    .replace(ESCAPED_LINE_END, '\n')
    .replace(END_MARKER, '$&\n')
    .replace(BLOCK, (_, begin: string, body: string) => `${begin}\n${wrap(body)}`);
}

function wrap(base64: string): string {
  return base64.replace(/\s/g, '').replace(/.{1,64}/g, '$&\n');
}
