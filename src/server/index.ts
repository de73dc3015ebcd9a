/** The exports of the server bundle, which `kvd` and `quoral/server` share. */
export { removeStore } from './open-engine.ts';
export { serve } from './serve.ts';
export { serveEmbedded } from './serve-embedded.ts';
