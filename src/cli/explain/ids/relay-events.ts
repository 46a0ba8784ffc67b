/** The events in the log of Node's relay. `reset-failed` is among the errors. */
export const relayEvents: Readonly<Record<string, string>> = {
  'broker-down': 'A broker did not answer. Its messages wait, and the relay tries again after a pause.',
  'bus-not-verified':
    "The relay may not check that an EventBridge bus exists. If it does not, its events are marked as sent and lost. Allow 'events:DescribeEventBus'.",
  'database-fault': 'A statement of the relay failed. It tries again after a pause.',
  'destination-full':
    'A destination accepts no more messages. The relay pauses that type, and goes on with the others.',
  'lead-kept':
    'The relay could not give up its lead when it stopped, so the next relay may have to wait for it to expire.',
  'lease-over': 'Messages were sent after their lease had ended, so another relay sends them too.',
  'message-failed':
    "The last attempt to send a message failed. 'outboxify ops failed' lists such messages, and 'outboxify ops retry' sends them again.",
  'message-fault': 'An attempt to send a message failed. The relay tries it again later.',
  'messages-dropped': 'Messages of low priority were skipped, and will not be sent.',
  'rows-before-cut-over':
    'Rows from before the cut-over are still pending, and the relay does not send them. Run the cut-over again.',
  'sample-failed': 'The relay could not read the figures for its metrics. Sending is not affected.',
  started: 'The relay has started. The entry lists the types that it sends.',
  stopped: 'The relay has stopped.',
  'unknown-type':
    'The outbox has messages of a type that has no route, so they wait. Add the route and deploy the relay, or start the relay of the service that owns the type.',
};
