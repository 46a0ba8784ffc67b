/** The W3C trace context (`traceparent`) of what runs now: ask your tracing library for it. Null: there is none. */
export function currentTraceparent(): string | null {
  return null;
}

/** Publishes without a trace of its own: the message has that of the event. */
export function untraced<T>(publish: () => T): T {
  return publish();
}
