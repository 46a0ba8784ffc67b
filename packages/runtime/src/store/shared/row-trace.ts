import { settings } from '../../common/settings.js';
import { currentTraceparent } from '../../telemetry/trace-context.js';

/**
 * Returns the value of the column `traceparent`, or none if the outbox lacks it. Outside a trace it is empty: of null, Debezium
 * makes a header without a value, which KafkaJS refuses to send on.
 */
export function traceValues({ traceparent }: { readonly traceparent?: string | null | undefined }): string[] {
  return settings.traceparent ? [traceparent ?? currentTraceparent() ?? ''] : [];
}
