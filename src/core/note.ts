/** What the owner is told about a change. The kind decides where a note is shown. No code reads its text. */
export interface Note {
  readonly kind: NoteKind;
  readonly text: string;
  /** For a warning about the tools on this machine, which no commit keeps. */
  readonly isLocal?: true;
  /** What the text advises: for each alternative, the arguments to add to the command. */
  readonly advice?: readonly (readonly string[])[];
  /** Set if the same can be said of other code: the text is `around`, joined by the list of `subjects`. */
  readonly about?: { readonly subjects: readonly string[]; readonly around: readonly string[] };
  /** For the kind `default`: the question whose answer would change it. */
  readonly questionId?: string;
  /** For the kind `answer`: the question and the choice in words, without ids. `meaning` says what follows from a yes or a no. */
  readonly answer?: {
    readonly id: string;
    readonly question: string;
    readonly choice: string;
    readonly meaning?: string;
  };
}

export type NoteKind =
  /** That a patch protects less than its other notes say. It is shown before anything else. */
  | 'limit'
  /** What a crash can still lose. */
  | 'protection'
  /** A guess by name on which the protection rests. */
  | 'guess'
  /** What an outage of the broker now does to a request. */
  | 'outage'
  /** What holds for most handlers. The set-up's commit says it, and theirs do not. */
  | 'general'
  /** An event that recovery does not send, or not always. */
  | 'unrecovered'
  /** Any other difference in behaviour. */
  | 'change'
  /** The messages gain the field `eventId`. */
  | 'body-id'
  /** A decision that was taken without a question. */
  | 'default'
  /** A question with the answer that it got. */
  | 'answer'
  /** What has to be in place before the change goes live. */
  | 'deploy'
  /** Anything else that the owner has to do. */
  | 'task'
  | 'warning'
  /** An answer of the command line that has matched no question. */
  | 'unused'
  /** A check that could not be run. */
  | 'unchecked'
  /** What `prove` has seen. */
  | 'observed'
  /** What git has done. */
  | 'saved'
  /** What git or the forge has left to the person at the terminal. */
  | 'unsaved'
  /** The command to run next. */
  | 'next';

/** A rule may give a note of the kind `change` as its text alone. */
export type GivenNote = Note | string;

export function toNote(given: GivenNote): Note {
  return typeof given === 'string' ? { kind: 'change', text: given } : given;
}

export function note(kind: NoteKind, text: string): Note {
  return { kind, text };
}

/** Returns a note that ends with the flags for some answers to a question. */
export function adviseAnswer(kind: NoteKind, text: string, id: string, ...values: readonly string[]): Note {
  const advice = values.map((value) => ['--answer', `${id}=${value}`]);
  return { kind, text: `${text}: ${advice.map((args) => args.join(' ')).join(' or ')}`, advice };
}

/** Returns a note that `mergeNotes` can merge with those that say the same of other subjects. */
export function noteAbout(subjects: readonly string[], say: (subjects: string) => GivenNote): Note {
  const around = toNote(say('\0')).text.split('\0');
  return { ...toNote(say(listSubjects(subjects))), about: { subjects, around } };
}

/** Returns the text of notes that differ at most in their subjects. */
export function mergeNotes(notes: readonly Note[]): string {
  const subjects = new Set(notes.flatMap(({ about }) => about?.subjects ?? []));
  return notes[0]?.about?.around.join(listSubjects([...subjects])) ?? notes[0]?.text ?? '';
}

export function textsOf(notes: readonly Note[], ...kinds: readonly NoteKind[]): readonly string[] {
  return notes.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => text);
}

const LABELS: Readonly<Partial<Record<NoteKind, string>>> = {
  default: 'Default: ',
  warning: 'Warning: ',
  next: 'Next: ',
};

/** Returns a note as it stands by itself, in JSON or on the terminal. */
export function toSentence({ kind, text }: Note): string {
  return `${LABELS[kind] ?? ''}${text}`;
}

const MAX_LISTED = 3;

/** Joins the things that one note is about. */
export function listSubjects(subjects: readonly string[]): string {
  const named = subjects.length > MAX_LISTED + 1 ? subjects.slice(0, MAX_LISTED) : subjects.slice(0, -1);
  const last = subjects.length > MAX_LISTED + 1 ? `${subjects.length - MAX_LISTED} more` : (subjects.at(-1) ?? '');
  return named.length === 0 ? last : `${named.join(', ')} and ${last}`;
}
