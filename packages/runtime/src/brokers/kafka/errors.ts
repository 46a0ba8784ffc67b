/** What Kafka says about a message or its topic. Everything else that goes wrong is the broker's. */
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

/** What Kafka has against message or topic; null when that is not what went wrong. kafkajs wraps it, once or several times. */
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
