/** Reads `OUTBOX_CUT_OVER_AT`, and adds to `faults` what is wrong with it. */
export function readCutOver(text: string | undefined, faults: string[]): Date {
  const instant = new Date(text ?? '');
  if (!text) {
    faults.push('OUTBOX_CUT_OVER_AT is not set. Do the cut-over first, then set the instant that it prints.');
  } else if (Number.isNaN(instant.getTime()) || !/(?:Z|[+-]\d{2}:?\d{2})$/.test(text)) {
    faults.push(
      `OUTBOX_CUT_OVER_AT is '${text}'; an ISO time with its zone is expected, such as '2031-05-01T10:00:00Z'.`,
    );
  } else if (instant.getTime() > Date.now() + 60_000) {
    faults.push(`OUTBOX_CUT_OVER_AT is '${text}', in the future: what is stored until then would never be published.`);
  }
  return instant;
}
