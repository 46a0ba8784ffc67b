import type { Unresolved } from '../core/finding.js';
import { passedOver, type ScanResult, type SkippedFile, type UnreadImport } from '../core/report.js';
import { stackSentence, type StacksSeen, type UnsupportedStack } from '../core/stacks.js';
import { fileNotRead, importNotRead, ormNotSupported, publishUnresolved } from '../check/code-rules.js';
import type { KeyedProblem } from './ratchet.js';

type NotRead = Pick<ScanResult, 'skipped' | 'unread' | 'unresolved' | 'stacks'>;

/** What the check can say nothing about: a result without it would be called clean and be none. */
export function notReadProblems({ skipped, unread, unresolved, stacks }: NotRead): readonly KeyedProblem[] {
  return [
    ...skipped.map(fileProblem),
    ...unread.map(importProblem),
    ...unresolved.filter(({ isGap }) => isGap === true).map(publishProblem),
    ...stacks.unsupported.map((stack) => stackProblem(stack, stacks)),
  ];
}

/** Files whose dual writes are unknown. */
export function filesNotRead({ skipped }: Pick<NotRead, 'skipped'>): ReadonlySet<string> {
  return new Set(skipped.map(({ file }) => file));
}

/** Whether a file was passed over for what it is: generated, not the project's, or the manifest of a template. Nobody mends that. */
function isMeant({ file, reason }: SkippedFile): boolean {
  return reason === 'too-large' || reason === 'built' || reason === 'link' || file.endsWith('/package.json');
}

function fileProblem(skipped: SkippedFile): KeyedProblem {
  const { file, line = 1 } = skipped;
  return {
    rule: fileNotRead.id,
    severity: isMeant(skipped) ? 'warning' : fileNotRead.severity,
    subject: 'code',
    object: file,
    file,
    line,
    key: file,
    handler: file,
    message: `${passedOver(skipped)} Its dual writes are not in this result.`,
    fix:
      skipped.reason === 'internal-error'
        ? "Until the bug is fixed, name the file under 'exclude' in outboxify.json."
        : "Mend the file, or name it under 'exclude' in outboxify.json.",
  };
}

function importProblem({ file, line, specifier, hint }: UnreadImport): KeyedProblem {
  return {
    rule: importNotRead.id,
    severity: importNotRead.severity,
    subject: 'code',
    object: file,
    file,
    line,
    key: `${file}#${specifier}`,
    handler: specifier,
    message: hint,
    fix: 'Run the check in a folder that holds both, with --cwd.',
  };
}

function publishProblem({ file, line, text, hint }: Unresolved): KeyedProblem {
  return {
    rule: publishUnresolved.id,
    severity: publishUnresolved.severity,
    subject: 'code',
    object: file,
    file,
    line,
    key: `${file}#${text}`,
    handler: text,
    message: hint,
    fix: publishUnresolved.solution,
  };
}

function stackProblem(stack: UnsupportedStack, { supported }: StacksSeen): KeyedProblem {
  const { title, file } = stack;
  return {
    rule: ormNotSupported.id,
    severity: ormNotSupported.severity,
    subject: 'code',
    object: file,
    file,
    line: 1,
    key: title,
    handler: title,
    message: stackSentence(stack, supported),
    fix: "Name the functions that write under 'writers' in outboxify.json.",
  };
}
