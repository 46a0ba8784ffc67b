import type { Analysis } from '../../analysis/analysis.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { nearestNames } from '../../core/nearest.js';
import type { ScanResult } from '../../core/report.js';
import { handlerSubject, subscriberSubject } from '../../core/subject.js';
import { isSource } from '../../editing/project.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import type { Workspace } from '../../workspace/workspace.js';
import { describeDelivery } from '../../plan/recovery.js';
import { toJsonFinding, toJsonSafe, toJsonSubscriber } from '../../report/json.js';
import { version } from '../../workspace/package.js';
import { analyseProject } from '../analyse.js';
import { assertProject, assertServices, isProject, openContext, type CommandContext } from '../context.js';
import { projectFacts } from '../facts.js';
import type { ExplainOptions } from '../options.js';
import { createUi } from '../ui.js';
import { createPreview, type PreviewOf } from './preview.js';
import {
  findMessageId,
  findQuestionKind,
  findRule,
  otherMeanings,
  ruleIds,
  ALL_GUESSES,
  type ExplainedRule,
} from './rules.js';
import { findSubject, unknownSubject, type Subject } from './subject.js';
import { findingText, ruleText, safeText, subscriberText } from './text.js';
import { findProof } from '../rewrite/proof.js';
import { progressPrinter } from '../progress-line.js';
import { withLibrary } from '../../workspace/bus-names.js';

/** `outboxify explain <finding|handler|subscriber|rule>` */
export async function runExplain(options: ExplainOptions): Promise<ExitCode> {
  const kind =
    options.subject === ALL_GUESSES.id
      ? ALL_GUESSES
      : (findQuestionKind(options.subject) ?? findMessageId(options.subject));
  // No function has a dash in its name. The id may be that of an error in the configuration, which is not read yet.
  const rule = findRule(options.subject) ?? (options.subject.includes('-') ? kind : null);
  if (rule) return printRule({ out: createUi(options) }, options, rule);
  const context = await openContext(options);
  const { out, workspace } = context;
  if (kind && (!isProject(workspace) || !mayDefine(workspace, kind.id))) return printRule(context, options, kind);
  // A rule that is misspelt has nothing to do with the folder.
  if (!isProject(workspace) && nearestNames(options.subject, ruleIds()).length > 0)
    throw unknownSubject({ findings: [], safe: [], subscribers: [] }, options.subject);
  assertProject(context);
  assertServices(context);
  // A function of the project can be called 'send' or 'order', too. The text does not wait for that analysis.
  const isPrinted = kind && options.format !== 'json';
  if (isPrinted) printRule(context, options, kind);
  const analysis = await analyseProject(context);
  if (kind && !hasFunction(analysis.result, kind.id))
    return isPrinted ? exitCode.ok : printRule(context, options, kind);
  if (isPrinted) out.print('');
  const subject = findSubject(analysis.result, options.subject);
  if (subject.findings.length > 0) out.progress('Planning and checking the rewrite…');
  const preview = await createPreview(
    analysis,
    context,
    subject.findings,
    progressPrinter(context, 'Checking the rewrite: '),
  );
  if (options.format === 'json') out.print(JSON.stringify(toJson(subject, preview), null, 2));
  else if (options.format === 'markdown' && subject.findings.length > 0) {
    const { listTasks } = await import('./tasks.js');
    out.print(listTasks({ context, analysis }, subject.findings, preview).join('\n\n'));
  } else printSubject(subject, { context, preview, analysis });
  return exitCode.ok;
}

function printRule({ out }: Pick<CommandContext, 'out'>, { format }: ExplainOptions, rule: ExplainedRule): ExitCode {
  const text = [rule, ...otherMeanings(rule)].map((each) => ruleText(each, out.style)).join('\n\n');
  out.print(format === 'json' ? JSON.stringify({ schemaVersion: 1, rule }, null, 2) : text);
  return exitCode.ok;
}

/** True if some source seems to define a function or a method of that name. */
function mayDefine(workspace: Workspace, name: string): boolean {
  const head = String.raw`(?:async\b|function\b|\(|<|\w+\s*=>|[\w.]+\(\s*(?:async\b|function\b|\())`;
  const definition = new RegExp(
    String.raw`\bfunction\W+${name}\b|\b${name}['"]?\s*(?::[^=\n]+=|[:=])\s*${head}|(?:^|[{,;]|\b(?:async|public|private|protected|static))\s*${name}\s*[(<]`,
    'm',
  );
  return workspace.files().some((file) => {
    const text = isSource(file) || isPhp(file) ? (workspace.read(file) ?? '') : '';
    return text.includes(name) && definition.test(text);
  });
}

function hasFunction({ findings, safe, subscribers }: ScanResult, name: string): boolean {
  const handlers = [...findings, ...safe].flatMap(({ handler }) => handler ?? []);
  return [...handlers, ...subscribers].some((each) => each.name.split('.').at(-1) === name);
}

function toJson({ findings, safe, subscribers }: Subject, preview: PreviewOf): object {
  return {
    schemaVersion: 1,
    tool: { name: 'outboxify', version: version() },
    findings: findings.map((finding) => toJsonFinding(finding, preview(finding))),
    safe: safe.map(toJsonSafe),
    subscribers: subscribers.map(toJsonSubscriber),
  };
}

function printSubject(
  { findings, safe, subscribers }: Subject,
  {
    context,
    preview,
    analysis,
  }: { readonly context: CommandContext; readonly preview: PreviewOf; readonly analysis: Analysis },
): void {
  const { style } = context.out;
  const { result } = analysis;
  const handlers = result.findings.map(({ handler }) => handler);
  const parts = [
    ...findings.map((finding) =>
      findingText(finding, {
        style,
        proof: findProof({ context, analysis }, finding.handler),
        rewrite: preview(finding),
        delivery: finding.stage === 'dual-publish' ? describeDelivery(finding, projectFacts(context, analysis)) : [],
        subject: handlerSubject(finding.handler, finding.id, handlers),
      }),
    ),
    ...safe.map((publish) => safeText(publish, style)),
    ...subscribers.map((subscriber) =>
      subscriberText(
        withLibrary(context.workspace, subscriber),
        subscriberSubject(subscriber, result.subscribers),
        style,
      ),
    ),
  ];
  context.out.print(parts.join('\n\n'));
}
