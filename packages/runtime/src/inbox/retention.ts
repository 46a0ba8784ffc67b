// How many days the inbox keeps the record of a message. Recovery or `relay/main purge inbox` deletes older ones.

/** Both variables must be set: a copy that arrives after its record is gone is handled again. */
export function readInboxDays(): number {
  const read = (name: string, meaning: string): number => {
    const text = process.env[name] ?? '';
    if (/^\d+(?:\.\d+)?$/.test(text)) return Number(text);
    throw new Error(`${name} is ${text === '' ? 'not set' : `'${text}'`}. Set it to ${meaning}.`);
  };
  const days =
    read('INBOX_MESSAGE_DAYS', 'the days that the broker keeps a message, dead-letter queues included') +
    read('INBOX_RETRY_DAYS', 'the most days over which a message is retried');
  if (days > 0) return days;
  throw new Error(
    'INBOX_MESSAGE_DAYS and INBOX_RETRY_DAYS are both 0, which would empty the inbox. Raise one of them.',
  );
}
