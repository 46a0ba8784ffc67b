import type { EventFault, Finding, SafePublish, StoredEvent, Subscriber, Unresolved } from './finding.js';
import type { IdleComment } from './ignore-comment.js';
import type { Place } from './place.js';
import type { OutboxSeen } from './outbox.js';
import type { StacksSeen } from './stacks.js';

/** A file could not be read or parsed, and was passed over. */
export interface SkippedFile {
  readonly file: string;
  readonly reason: 'unreadable' | 'unparsable' | 'too-large' | 'built' | 'not-utf8' | 'link' | 'internal-error';
  /** Of an internal error: where the function begins. The rest of the file was analysed. */
  readonly line?: number;
  readonly message: string;
}

/** What is said of such a file, as a sentence. */
export function passedOver({ message, reason }: SkippedFile): string {
  if (reason === 'internal-error') return message;
  return `The file was skipped: ${message.replace(/\.$/, '')}.`;
}

/** An import of code that belongs to the project's people and could not be read. */
export interface UnreadImport extends Place {
  readonly specifier: string;
  /** Why, and what to do. */
  readonly hint: string;
}

/** Source files in a language that the analyser does not read. */
export interface OtherLanguage {
  readonly language: string;
  readonly files: readonly string[];
}

/** What was read beside a project that is a member of a workspace. */
export interface BesideProject {
  /** The workspace's root, from the project. */
  readonly root: string;
  /** Files that the project's own reach by imports. */
  readonly files: number;
  /** Dual writes of handlers in them: they belong to no file of the project. */
  readonly findings: number;
}

/** Everything one scan found. */
export interface ScanResult {
  /** Absolute path of the project. */
  readonly root: string;
  readonly stats: { readonly files: number; readonly parsed: number; readonly milliseconds: number };
  readonly findings: readonly Finding[];
  readonly safe: readonly SafePublish[];
  readonly subscribers: readonly Subscriber[];
  readonly unresolved: readonly Unresolved[];
  /** Internal. */
  readonly stored?: readonly StoredEvent[];
  /** Internal. */
  readonly eventFaults?: readonly EventFault[];
  /** Internal. */
  readonly idleComments?: readonly IdleComment[];
  readonly skipped: readonly SkippedFile[];
  readonly unread: readonly UnreadImport[];
  readonly otherLanguages?: readonly OtherLanguage[];
  /** Null: the project stands alone. */
  readonly beside: BesideProject | null;
  readonly stacks: StacksSeen;
  /** Outboxes and inboxes that are there already. Left out: nobody looked for them. */
  readonly outboxes?: readonly OutboxSeen[];
}
