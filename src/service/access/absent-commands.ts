/**
 * The commands and categories of Redis 8.8 and Valkey 9.1 that Quoral lacks. Rules written for those servers may deny
 * them. They are listed because a misspelt denial, such as `-flushal`, must still be refused.
 */

const NAMES = `
  arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring
  arscan arseek arset bgrewriteaof bgsave client|capa client|import-source client|pause client|unpause clusterscan
  cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations cluster|count-failure-reports
  cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslot cluster|flushslots cluster|forget
  cluster|getslotmigrations cluster|meet cluster|migrateslots cluster|migration cluster|myshardid cluster|replicas
  cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|slaves
  cluster|slot-stats cluster|syncslots commandlog commandlog|get commandlog|help commandlog|len commandlog|reset
  command|getkeysandflags digest dump failover function|dump function|restore
  hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop
  increx lastsave lolwut memory|doctor memory|malloc-stats
  memory|purge memory|stats migrate module|load module|loadex module|unload
  msetex object|refcount pfdebug pfselftest psync replconf replicaof restore
  restore-asking save script|debug script|show slaveof stralgo sync trimslots vadd vcard vdim vemb vgetattr vinfo
  vismember vlinks vrandmember vrange vrem vsetattr vsim wait waitaof xack xackdel xadd xautoclaim xcfgset xclaim xdel
  xdelex xgroup xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|help xgroup|setid
  xidmprecord xinfo xinfo|consumers xinfo|groups xinfo|help xinfo|stream xlen xnack xpending xrange xread xreadgroup
  xrevrange xsetid xtrim
  @array @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk`;

export const ABSENT_COMMANDS: ReadonlySet<string> = new Set(NAMES.trim().split(/\s+/));

/** Whether the name belongs to one of the modules that those servers bundle. */
export function isModuleCommand(name: string): boolean {
  return /^(bf|cf|cms|_?ft|json|search|tdigest|timeseries|topk|ts)\.[\w|]+$/.test(name);
}
