// The column `last_error` is a stored format. Earlier releases, `outboxify ops` and the SQL of the stores read the same texts.

/** What `last_error` says of a row at dual-publish. Recovery, or the relay after a cut-over, sends the unconfirmed ones. */
export const notConfirmed = 'legacy publish: not confirmed';
export const sentNote = 'legacy publish: sent';
/** The direct publish has succeeded, and the service asks the relay for a second copy. */
export const repeatNote = `${sentNote}; to be repeated`;
/** With recovery, for a client that does not report whether a send succeeded. */
export const unconfirmable = 'legacy publish: cannot be confirmed';
/** Begins the note of a row that waits for the end of an outage. The destination follows. */
export const backlogNote = `${notConfirmed}; waits for`;

const fixedTexts = {
  unconfirmed: notConfirmed,
  sent: sentNote,
  toRepeat: repeatNote,
  unconfirmable,
  retried: `${notConfirmed}; retried`,
  /** What `ops retry` leaves on a row that is not recovery's. */
  retriedForRelay: 'retried',
  recovered: 'recovered',
  dropped: 'dropped: low priority',
} as const;

export type Note =
  | { readonly kind: keyof typeof fixedTexts }
  | { readonly kind: 'backlog'; readonly destination: string }
  /** An attempt has failed. Recovery goes on trying only a row that `isUnconfirmed`. */
  | { readonly kind: 'failure'; readonly reason: string; readonly isUnconfirmed: boolean };

export function readNote(text: string | null | undefined): Note | null {
  if (text === null || text === undefined) return null;
  const kind = (Object.keys(fixedTexts) as (keyof typeof fixedTexts)[]).find((each) => fixedTexts[each] === text);
  if (kind !== undefined) return { kind };
  if (text.startsWith(`${backlogNote} `)) return { kind: 'backlog', destination: text.slice(backlogNote.length + 1) };
  const isUnconfirmed = text.startsWith(`${notConfirmed}; `);
  return { kind: 'failure', reason: isUnconfirmed ? text.slice(notConfirmed.length + 2) : text, isUnconfirmed };
}

export function writeNote(note: Note): string {
  if (note.kind === 'backlog') return `${backlogNote} ${note.destination}`;
  if (note.kind !== 'failure') return fixedTexts[note.kind];
  // A broker's text must not pass for the note of a backlog.
  const reason = note.reason.replace(/^waits for/, 'it waits for');
  return note.isUnconfirmed ? `${notConfirmed}; ${reason}` : reason;
}

/** Whether nothing shows that the service has sent the row. */
export function isUnconfirmed(note: Note | null): boolean {
  if (note?.kind === 'failure') return note.isUnconfirmed;
  return note?.kind === 'unconfirmed' || note?.kind === 'retried' || note?.kind === 'backlog';
}
