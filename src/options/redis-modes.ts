/** The modes of a Redis connection. A node's options set the initial ones, and QUORAL changes them. */

/** How pipelined commands are ordered (`gateway/redis/pipeline/pipeline-rule.ts`). */
export const PIPELINE_MODES = ['fenced', 'strict'] as const;
export type PipelineMode = (typeof PIPELINE_MODES)[number];
/** `auto` is `strict`, except during an unfinished upgrade from 0.8.0, whose nodes cannot make it fast. */
export const INITIAL_PIPELINE_MODES = ['auto', ...PIPELINE_MODES] as const;

/** Whether MSET, DEL and UNLINK on several keys are a transaction of their own, outside MULTI and scripts. */
export const MULTI_KEY_MODES = ['independent', 'atomic'] as const;
/**
 * With `auto` they are, but write key by key where only that can succeed. With `atomic-deletes`, that holds for DEL and UNLINK, and MSET
 * always writes key by key.
 */
export const INITIAL_MULTI_KEY_MODES = ['auto', 'atomic-deletes', ...MULTI_KEY_MODES] as const;
export type MultiKeyMode = (typeof INITIAL_MULTI_KEY_MODES)[number];
