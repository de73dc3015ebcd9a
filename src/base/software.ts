/** The name and version that nodes and clients report. A test compares it with `package.json` and the changelog. */
export const SOFTWARE = 'quoral/0.9.0';
