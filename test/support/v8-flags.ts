/**
 * V8 flags for processes that live only for seconds. Node 20 has no mid-tier compiler, and by default spends more time on optimizing
 * their code than it saves. Later versions do not know the flag.
 */
export const LATE_OPTIMIZATION = process.versions.node.startsWith('20.')
  ? ['--interrupt-budget=1000000']
  : [];
