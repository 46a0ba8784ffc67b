// Classifies a kafkajs error as a rejection of the message or as an outage, for the relay and for recovery.

/** Kafka's errors that reject a message or its topic. Any other error counts as an outage. */
const messageFaults: readonly unknown[] = [
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
  // kafkajs calls it retriable, but it also answers a message without a key for a compacted topic.
  'CORRUPT_MESSAGE',
  'INVALID_TIMESTAMP',
  'POLICY_VIOLATION',
];
const topicFaults: readonly unknown[] = [
  'UNKNOWN_TOPIC_OR_PARTITION',
  'INVALID_TOPIC_EXCEPTION',
  'TOPIC_AUTHORIZATION_FAILED',
];

/**
 * Returns Kafka's reason for rejecting the message or its topic, or null for any other error. kafkajs may wrap it
 * several times.
 */
export function refusalIn(error: unknown): { readonly message: string; readonly isOfTopic: boolean } | null {
  if (!(error instanceof Error)) return null;
  const { type, cause } = error as { type?: unknown; cause?: unknown };
  const isOfTopic = topicFaults.includes(type);
  return isOfTopic || messageFaults.includes(type) || error instanceof TypeError
    ? { message: error.message, isOfTopic }
    : refusalIn(cause);
}

/** True if the error is of kafkajs, and blames the message or its topic. */
export function isKafkaRefusal(error: unknown): boolean {
  return isOfKafkajs(error) && refusalIn(error) !== null;
}

function isOfKafkajs(error: unknown): boolean {
  return error instanceof Error && error.name.startsWith('KafkaJS');
}

/** True if kafkajs says that the same message can pass later, as while a partition has no leader or too few replicas. */
export function isKafkaOutage(error: unknown): boolean {
  const isRetriable = (each: unknown): boolean => {
    const { retriable, cause, originalError } = Object(each) as Record<string, unknown>;
    // Version 1 has its own name for the cause.
    return each instanceof Error && (retriable === true || isRetriable(cause ?? originalError));
  };
  return isOfKafkajs(error) && refusalIn(error) === null && isRetriable(error);
}
