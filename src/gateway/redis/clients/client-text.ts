/**
 * Validates client and library names: printable ASCII without spaces, so that each is a single field in CLIENT LIST.
 */

const FIELD_TEXT = /^[!-~]*$/;

export function isFieldText(text: string): boolean {
  return FIELD_TEXT.test(text);
}

/** @param what the subject of the message, such as `Client names`. */
export function fieldTextError(what: string): string {
  return `ERR ${what} cannot contain spaces, newlines or special characters.`;
}

export const CLIENT_NAME_ERROR = fieldTextError('Client names');
