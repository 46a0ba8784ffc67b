// The variant of `telemetry/trace-context` for a service without OpenTelemetry. It does nothing.

/** Returns the current W3C trace context (`traceparent`), or null if there is none. */
export function currentTraceparent(): string | null {
  return null;
}

/** Runs a publish without starting a new trace, so that the message keeps its stored trace context. */
export function untraced<T>(publish: () => T): T {
  return publish();
}
