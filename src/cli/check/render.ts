import { createHash } from 'node:crypto';
import type { Finding } from '../../core/finding.js';
import { describeIgnored } from '../../core/ignore-comment.js';
import { invocation } from '../../core/invocation.js';
import { notReadSentence } from '../../core/not-read.js';
import type { Problem } from '../../core/problem.js';
import { titleOf } from '../../core/subject.js';
import { outboxRules } from '../../check/outboxes/rules.js';
import { codeRules, newDualWrite } from '../../check/code-rules.js';
import type { KeyedProblem } from '../../plan/ratchet.js';
import { proofRules } from '../../prove/rules.js';
import { annotateFinding, type Annotation } from '../../report/annotation.js';
import type { Format } from '../../report/format.js';
import { renderGithub } from '../../report/github.js';
import { renderGitlab } from '../../report/gitlab.js';
import type { RuleText } from '../../report/rules.js';
import { renderSarif } from '../../report/sarif.js';
import { printable, type TextStyle } from '../../report/text.js';
import { readRulePage } from '../../check/schema/rule-page.js';
import { schemaRules } from '../../check/schema/rules.js';
import { findFolderInRepository } from '../../workspace/git.js';
import { version } from '../../workspace/package.js';

export interface CheckResult {
  readonly problems: readonly (Problem & Partial<KeyedProblem>)[];
  /** Ids of the rules that were looked at. */
  readonly checked: readonly string[];
  /** Code that the check says nothing about, such as `12 PHP files`. */
  readonly notRead?: readonly string[];
  /** The dual writes that a comment leaves. They are listed, and are no problems. */
  readonly ignored?: readonly Finding[] | undefined;
  /** The line of the text that says what to do next. */
  readonly next?: string;
  /** Further fields of the JSON. */
  readonly extra?: object;
}

/** The result of a check in the format that was asked for. */
export function renderProblems(
  result: CheckResult,
  { format, style, cwd }: { readonly format: Format; readonly style: TextStyle; readonly cwd: string },
): string {
  const tool = { name: 'outboxify', version: version() };
  const { ignored = [] } = result;
  const annotations = [
    ...result.problems.map(toAnnotation),
    ...ignored.map((finding) => ({ ...annotateFinding(finding), rule: newDualWrite.id })),
  ];
  switch (format) {
    case 'json':
      return JSON.stringify(
        {
          schemaVersion: 1,
          tool,
          problems: result.problems.map(toJson),
          checked: result.checked,
          ...(result.notRead?.length ? { notRead: result.notRead } : {}),
          ...(ignored.length > 0 && { ignored: ignored.map(toJsonIgnored) }),
          ...result.extra,
        },
        null,
        2,
      );
    case 'sarif':
      return renderSarif({
        tool,
        annotations,
        rules: rulesOf(result.checked),
        folder: findFolderInRepository(cwd),
      });
    case 'github':
      return renderGithub(annotations, findFolderInRepository(cwd));
    case 'gitlab':
      return renderGitlab(annotations, findFolderInRepository(cwd));
    default:
      return toText(result, style);
  }
}

function toJson({ rule, severity, subject, object, file, line, message, fix }: Problem): Problem {
  return { rule, severity, subject, object, file, line, message, fix };
}

function toJsonIgnored({ id, handler, ignored }: Finding): object {
  return { id, handler: titleOf(handler), ...ignored };
}

function toAnnotation(problem: CheckResult['problems'][number]): Annotation {
  const { rule, severity, file, line, object, message, fix, key, handler } = problem;
  return {
    rule,
    level: severity,
    subject: handler ?? object,
    steps: [],
    place: file === '' ? null : { file, line },
    message: `${message}\nFix: ${fix}`,
    fingerprint: createHash('sha256')
      .update([rule, object, key ?? ''].join('\0'))
      .digest('hex')
      .slice(0, 16),
  };
}

function rulesOf(checked: readonly string[]): readonly RuleText[] {
  const code = [...codeRules, ...proofRules].map(({ id, title, problem, solution }): RuleText => ({
    id,
    title,
    problem,
    pain: '',
    cure: solution,
  }));
  const paged = (rules: readonly { readonly id: string; readonly title: string }[], room: string): RuleText[] =>
    rules
      .filter(({ id }) => checked.includes(id))
      .map(({ id, title }) => {
        const { problem, solution } = readRulePage(id, room);
        return { id, title, problem, pain: '', cure: solution };
      });
  return [
    ...code.filter(({ id }) => checked.includes(id)),
    ...paged(outboxRules, 'outboxes'),
    ...paged(schemaRules, 'schema'),
  ];
}

const MAX_MESSAGES = 3;

/** Makes one warning of those that a single command fixes. A fix in words is an edit at each place. */
function mergeWarnings(problems: readonly Problem[]): readonly (Problem & { readonly others: readonly string[] })[] {
  const isCommand = (fix: string): boolean => fix.startsWith(invocation) || fix.startsWith("Run '");
  const groups = Map.groupBy(problems, (each) =>
    each.severity === 'warning' && isCommand(each.fix) ? `${each.rule} ${each.fix}` : each,
  );
  return [...groups.values()].flatMap((group) => {
    const others = group.slice(1, MAX_MESSAGES).map(({ message }) => message);
    if (group.length > MAX_MESSAGES)
      others.push(`And ${group.length - MAX_MESSAGES} more, which '--format json' lists.`);
    return group.slice(0, 1).map((first) => ({ ...first, others }));
  });
}

function toText({ problems: all, checked, notRead = [], ignored = [], next }: CheckResult, style: TextStyle): string {
  const problems = mergeWarnings(all);
  const blocks = problems.map(({ rule, severity, file, line, object, message, others, fix }) => {
    const mark = severity === 'error' ? style.red('error') : style.yellow('warning');
    const place = file === '' ? object : `${file}:${line}`;
    return [
      `${mark}  ${style.bold(printable(place))}  ${rule}`,
      ...[message, ...others].map((each) => `  ${printable(each)}`),
      ...fix.split('\n').map((part) => `  ${style.dim('fix')}  ${printable(part)}`),
      '',
    ].join('\n');
  });
  const errors = problems.filter(({ severity }) => severity === 'error').length;
  const warnings = problems.length - errors;
  const figures = [count(errors, 'error'), count(warnings, 'warning')].join(', ');
  const gaps = notReadSentence(notRead);
  const clean = gaps === null ? 'No problem' : 'No problem in what was read';
  const summary = `${problems.length === 0 ? clean : figures}; ${count(checked.length, 'rule')} checked.`;
  const left = new Set(
    ignored.flatMap((each) =>
      each.ignored ? printable(`${titleOf(each.handler)}: ${describeIgnored(each.ignored)}`) : [],
    ),
  );
  return [
    ...blocks,
    ...(left.size === 0 ? [] : [...left, '']),
    ...(next === undefined ? [] : [next]),
    gaps === null ? summary : `${summary} ${printable(gaps)}`,
  ].join('\n');
}

function count(number: number, one: string): string {
  return `${number} ${one}${number === 1 ? '' : 's'}`;
}
