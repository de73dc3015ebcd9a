/** The error for a line of an import file that is not a valid record. */

/** The message gives the reason, without the line number. */
export class MalformedLine extends Error {
  constructor(message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = 'MalformedLine';
  }
}
