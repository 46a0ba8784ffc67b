/** Internal steps of earlier releases that have no counterpart today. docs/upgrading.md tells users of them. */
const removed = {
  'brokers/redis/same-server': 'compareServers',
  delivery: 'RedisServer',
  'message/delivery': 'RedisServer',
  'pool/alone': 'notesIn',
  'pool/closing': 'settleSends',
  'pool/mongodb-twin': 'Twin',
  'recovery/backlog': 'Recoverer obstacles isOutage',
  'recovery/batch': 'Batch BatchResult sendBatch',
  'recovery/claim': 'dueRows claimDue listBacklogs claimBacklog takeWhile',
  'recovery/loop': 'repeat',
  'recovery/options': 'endProblem',
  'recovery/resend/redis-client': 'isRedisOutage',
  'recovery/rows': 'findDueType hasBacklog findBacklogNotes readBacklog postponeRows closeNotedRows',
  'recovery/send-rows': 'Outcomes sendRows',
  'recovery/types': 'DueRows Claim BacklogRow Obstacle Postponed Closing',
  'relay/rows': 'clearRows markRowsDelivered',
  'scope/connection/separate-connection': 'notesIn',
  'scope/explicit/attempts': 'noteStore probeLimits probeRow',
  'scope/explicit/insert': 'Insertion Refusal insertIn readTransactionId',
  'scope/join/closing': 'settleSends',
  'scope/quiet/lock-timeout': 'withLockTimeout',
  'scope/sends/frozen': 'markLimit mayBeFrozen mayEndSoon waitForMarks',
  'scope/sends/mark-sent': 'yieldToNotes',
  'scope-reports': 'reportQuietCommit',
  'send-notes': 'yieldToNotes',
  'store/relay-rows': 'clearRows markRowsDelivered',
};

export function isRemoved(module, name) {
  return removed[module.split('.')[0]]?.split(' ').includes(name) === true;
}
