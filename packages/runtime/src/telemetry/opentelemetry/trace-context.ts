import { context, createContextKey, isSpanContextValid, trace } from '@opentelemetry/api';

/** The W3C trace context (`traceparent`) of the active span. Null: there is none. */
export function currentTraceparent(): string | null {
  const span = trace.getSpanContext(context.active());
  if (span === undefined || !isSpanContextValid(span)) return null;
  return `00-${span.traceId}-${span.spanId}-0${span.traceFlags & 1}`;
}

/** The key by which OpenTelemetry's SDK knows that nothing is to be traced. */
const suppressed = createContextKey('OpenTelemetry SDK Context Key SUPPRESS_TRACING');

/** Runs a publish with tracing suppressed. The client's instrumentation would otherwise replace the stored trace context. */
export function untraced<T>(publish: () => T): T {
  return context.with(context.active().setValue(suppressed, true), publish);
}
