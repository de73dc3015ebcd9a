/** Emits a Node.js process warning. It goes to standard error unless the program handles or disables warnings. */
export function emitProcessWarning(message: string): void {
  process.emitWarning(message, 'QuoralWarning');
}
