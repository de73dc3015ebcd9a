/** Violations that several planted bugs cause, as the checkers word them. */

export const NOT_LINEARIZABLE = /^(linearizability: )?no order explains /;
export const NOT_SERIALIZABLE = /^(serializability: )?violation: no order explains /;
export const FRACTURED_READ = / shows half of /;
/** A majority of the voting replicas lacks a version that a client has seen. */
export const NOT_COMMITTED = / was answered, and a majority is without it/;
/** One idempotent request has two results. */
export const EXECUTED_TWICE = / was appended (twice|after .*, and after )/;
export const FORKED_CONFIG = /^(configurations: )?epoch \d+ is one thing at /;
export const OUTDATED_WATCH = /^watches: after the .*, but \S+ shows /;
