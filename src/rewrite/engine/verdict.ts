/**
 * A `Verdict` collects what the rules say about one rewrite: refusals, questions for the user, and notes. A rule
 * reports to it and goes on, so that the user sees all obstacles in one run. The plan is blocked if a refusal or an
 * unanswered question remains.
 */
import type { Advice } from '../../core/advice.js';
import { adviseAnswer, note, noteAbout, toNote, type GivenNote, type Note } from '../../core/note.js';
import type { Choice, Question, Reason } from '../../core/outcome.js';
import { kindOf } from './questions/kinds.js';
import type { RefusalCode } from './reasons.js';

/** The notes that are shown to the user with a rewrite, each text once. */
class Notes {
  private readonly entries: (() => GivenNote | null)[] = [];
  private readonly subjects = new Map<string, Set<string>>();

  /** A function is called only when the notes are read, which those of a blocked plan never are. */
  add(given: GivenNote | (() => GivenNote | null)): void {
    this.entries.push(typeof given === 'function' ? given : () => given);
  }

  /** Adds one note for all subjects of which the same is said. `say` is given their list. */
  addAbout(subject: string, say: (subjects: string) => GivenNote): void {
    const subjects = this.subjects.getOrInsertComputed(toNote(say('')).text, () => new Set<string>());
    if (subjects.size === 0) this.add(() => noteAbout([...subjects], say));
    subjects.add(subject);
  }

  [Symbol.iterator](): Iterator<Note> {
    const notes = this.entries.flatMap((entry) => entry() ?? []).map(toNote);
    return new Map(notes.map((each) => [each.text, each])).values();
  }
}

/** A refusal in two parts, so that its cause can be quoted without the advice if the rewrite goes on in another way. */
interface Objection {
  readonly cause: string;
  readonly advice: string;
  /** The piece of syntax that it is about. */
  readonly subject?: object;
}

export interface Decision extends Question {
  /** The fact behind the question, as a sentence of its own. */
  readonly cause?: string;
  readonly choices: readonly [Choice, ...Choice[]];
}

/** What the catalogue in `questions/` has of a question. The rule that asks it adds the id. */
export type Wording = Pick<Decision, 'text' | 'choices' | 'cause'>;

/** Collects every reason against a rewrite, and every question that it depends on. */
export class Verdict {
  readonly reasons: Reason[] = [];
  /** Those that have no valid answer yet. */
  readonly questions: Question[] = [];
  readonly answered: Record<string, string> = {};
  readonly notes = new Notes();
  private readonly hiddenWork = new Set<Reason>();
  private readonly explained = new Map<string, Pick<Question, 'id' | 'text'>>();
  private readonly subjects = new Map<object, RefusalCode>();
  private readonly causes = new Map<Reason | Question, string>();

  /**
   * `answers` are the user's, by question id. A caller that shows no notes has to turn `takesDefaults` off, or the
   * user would never hear of a default. `assume` and `require` then ask instead.
   */
  constructor(
    private readonly answers: Readonly<Record<string, string>>,
    private readonly options = { takesDefaults: true },
  ) {}

  refuse(code: RefusalCode, objection: string | Objection | Advice): void {
    this.addReason(code, objection);
  }

  private addReason(code: RefusalCode, objection: string | Objection | Advice): Reason {
    const given = typeof objection === 'string' ? { message: objection } : objection;
    const reason = 'cause' in given ? { code, message: `${given.cause} ${given.advice}` } : { code, ...given };
    if ('subject' in given && given.subject !== undefined) this.subjects.set(given.subject, code);
    const known = this.reasons.find(({ message }) => message === reason.message);
    if (known !== undefined) return known;
    this.reasons.push(reason);
    if ('cause' in given) this.causes.set(reason, given.cause);
    return reason;
  }

  hasRefused(code: RefusalCode, subject: object): boolean {
    return this.subjects.get(subject) === code;
  }

  /** Returns the cause of the first refusal, or else of the first open question. */
  firstCause(): string | undefined {
    const [[reason], [question]] = [this.reasons, this.questions];
    if (reason !== undefined) return this.causes.get(reason) ?? reason.message;
    if (question === undefined) return undefined;
    return this.causes.get(question) ?? question.text;
  }

  /**
   * Refuses because of work that may run at any time, or never, such as a query in a stored callback. Unlike other
   * refusals, this one also applies to a scope that holds no write.
   */
  refuseHiddenWork(code: RefusalCode, objection: string | Objection): void {
    this.hiddenWork.add(this.addReason(code, objection));
  }

  /** True for a reason from `refuseHiddenWork`. */
  hidesWork(reason: Reason): boolean {
    return this.hiddenWork.has(reason);
  }

  /** True if one of the user's answers, or of those that the plan has derived, passes a test. */
  hasAnswer(test: (value: string) => boolean): boolean {
    return [this.answers, this.answered].some((each) => Object.values(each).some(test));
  }

  answerTo(id: string): string | undefined {
    return this.answers[id];
  }

  /**
   * Returns the answer. Without one, records the question and returns the recommended or first choice, so that planning
   * goes on.
   */
  ask(id: string, text: string, choices: readonly [Choice, ...Choice[]]): string {
    return this.decide({ id, text, choices });
  }

  /** Like `ask`, for a whole question. */
  decide({ cause, ...question }: Decision): string {
    const { id, choices } = question;
    const given = choices.find(({ value }) => value === this.answers[id]);
    if (given !== undefined) {
      this.answered[id] = given.value;
      // The stated protection says what the answer about a gap means.
      if (kindOf(id) !== 'gap') this.noteAnswer(question, given);
    } else if (!this.questions.some((each) => each.id === id)) this.questions.push(question);
    if (cause !== undefined) this.causes.set(question, cause);
    return given?.value ?? question.recommended?.value ?? choices[0].value;
  }

  /** Only the first question that gets a choice spells out what it means. */
  private noteAnswer({ id, text }: Question, given: Choice): void {
    const first = this.explained.getOrInsertComputed(given.text, () => ({ id, text }));
    const meaning = first.id === id && first.text === text ? given.text : 'As above.';
    const words = /^(?:yes|no)$/.test(given.value)
      ? { choice: `Answer: ${given.value}.`, meaning: given.text }
      : { choice: `Answer: ${given.text}` };
    this.notes.add({
      ...note('answer', `Answer ${id}=${given.value}: ${meaning} (The question was: ${text})`),
      answer: { id, question: text, ...words },
    });
  }

  /**
   * Like `decide`, but without an answer it returns `value`, the choice that keeps the present behaviour, and asks
   * nothing. `effect` is the note that tells the user so, or null for none.
   */
  assume(question: Decision, value: string, effect: string | null): string {
    const { id, choices } = question;
    if (this.answers[id] !== undefined || !this.options.takesDefaults) return this.decide(question);
    if (effect === null) return value;
    const others = choices.map((each) => each.value).filter((each) => each !== value);
    const told =
      others.length === 0
        ? note('default', effect)
        : adviseAnswer('default', `${effect} To change that`, id, ...others);
    this.notes.add({ ...told, questionId: id });
    return value;
  }

  /**
   * Like `assume`, for a fact about the deployed service. Without an answer, `condition` becomes a note on deployment.
   */
  require(question: Decision, condition: string): void {
    if (this.answers[question.id] !== undefined || !this.options.takesDefaults) this.decide(question);
    else this.notes.add(note('deploy', `Before this goes live, ${condition}`));
  }
}

/** Joins names to an id that needs no quotes in a shell and has no line numbers. */
export function questionId(kind: string, ...names: readonly string[]): string {
  return [kind, ...names.map((name) => name.replace(/[^\w./@-]+/g, '-').replace(/^-|-$/g, ''))].join(':');
}
