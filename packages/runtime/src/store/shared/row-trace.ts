import { settings } from '../../common/settings.js';
import { currentTraceparent } from '../../telemetry/trace-context.js';

/**
 * Returns the value for the `traceparent` column, or no value if the table lacks it. Outside a trace it is an empty
 * string: Debezium turns null into a header without a value, which KafkaJS refuses to forward.
 */
export function traceValues({ traceparent }: { readonly traceparent?: string | null | undefined }): string[] {
  return settings.traceparent ? [traceparent ?? currentTraceparent() ?? ''] : [];
}
