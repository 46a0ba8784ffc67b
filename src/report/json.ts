import type { Finding, SafePublish, Subscriber } from '../core/finding.js';
import type { OutboxPlace, OutboxSeen } from '../core/outbox.js';
import type { CallSite } from '../core/place.js';
import { passedOver, type ScanResult } from '../core/report.js';
import { stackSentence } from '../core/stacks.js';
import { byStake } from '../core/stake.js';
import { titleOf } from '../core/subject.js';
import { isOneOff, splitOneOffs } from '../core/one-off.js';
import type { RewriteVerdict } from '../plan/checklist.js';

export type RewriteOf = (finding: Finding) => RewriteVerdict;

export interface ToolName {
  readonly name: string;
  readonly version: string;
}

export interface JsonOptions {
  readonly tool: ToolName;
  /** Asked for every finding. Without it, the verdict says that it was not looked at. */
  readonly rewriteOf?: RewriteOf;
}

/** The verdict where nobody asked the rewrite. */
export const notLookedAt: RewriteVerdict = {
  possible: false,
  reasons: [{ code: 'not-looked-at', message: 'Whether a rewrite is possible was not looked at.' }],
};

/** The published shape of a scan (schemas/scan.schema.json): no offsets, nothing that is internal. */
export function toJsonReport(result: ScanResult, { tool, rewriteOf = () => notLookedAt }: JsonOptions): object {
  return {
    schemaVersion: 1,
    tool: { name: tool.name, version: tool.version },
    root: result.root,
    stats: {
      files: result.stats.files,
      parsed: result.stats.parsed,
      milliseconds: Math.round(result.stats.milliseconds),
    },
    findings: splitOneOffs(byStake(result.findings))
      .flat()
      .map((finding) => toJsonFinding(finding, rewriteOf(finding))),
    safe: result.safe.map(toJsonSafe),
    subscribers: result.subscribers.map(toJsonSubscriber),
    ...(result.outboxes === undefined ? {} : { outboxes: result.outboxes.map(toJsonOutbox) }),
    unresolved: [
      ...result.unresolved.map(({ file, line, text, cause, hint }) => ({ file, line, text, cause, hint })),
      ...result.unread.map(({ file, line, specifier, hint }) => ({
        file,
        line,
        text: `import '${specifier}'`,
        cause: 'an import leads to code that was not read',
        hint,
      })),
      ...result.stacks.unsupported.map((stack) => ({
        file: stack.file,
        line: 1,
        text: stack.title,
        cause: 'a data layer is not supported',
        hint: stackSentence(stack, result.stacks.supported),
      })),
      ...(result.otherLanguages ?? []).map(({ language, files }) => ({
        file: files[0],
        line: 1,
        text: language,
        cause: 'a language is not read',
        hint: `${language} is not read, so dual writes in it are not in this result. Files: ${files.length}.`,
      })),
      ...result.skipped.map((skipped) => ({
        file: skipped.file,
        line: skipped.line ?? 1,
        text: skipped.reason,
        cause: 'a file was skipped',
        hint: passedOver(skipped),
      })),
    ],
  };
}

export function renderJson(result: ScanResult, options: JsonOptions): string {
  return `${JSON.stringify(toJsonReport(result, options), null, 2)}\n`;
}

/** One finding in the published shape; `explain --format json` prints it, too. */
export function toJsonFinding(finding: Finding, rewrite: RewriteVerdict): object {
  const { id, kind, severity, confidence, handler, publish, writes, witness, stage, partialCommits } = finding;
  const job = publish.jobTitle ?? publish.job;
  const protection = finding.protection ?? rewrite.protection;
  return {
    id,
    kind,
    severity,
    confidence,
    ...(finding.warning === undefined ? {} : { warning: finding.warning }),
    ...(finding.ignored === undefined ? {} : { ignored: finding.ignored }),
    ...(finding.stake === undefined || severity !== 'error' ? {} : { stake: finding.stake }),
    handler: { file: handler.file, line: handler.line, name: titleOf(handler), entry: handler.entry },
    publish: {
      file: publish.file,
      line: publish.line,
      bus: publish.bus,
      transport: publish.transport,
      destination: publish.destination,
      ...(job === undefined ? {} : { job }),
      awaited: publish.awaited,
      path: toJsonPath(publish.path),
    },
    writes: writes.map(({ file, line, orm, operation, target, path }) => ({
      file,
      line,
      orm,
      operation,
      target,
      path: toJsonPath(path),
    })),
    witness: witness.map(({ step, file, line, text }) => ({ step, file, line, text })),
    stage,
    ...(isOneOff(finding) ? { oneOff: true } : {}),
    ...(partialCommits === undefined ? {} : { partialCommits }),
    rewrite: {
      possible: rewrite.possible,
      reasons: rewrite.reasons,
      ...(rewrite.questions?.length ? { questions: rewrite.questions } : {}),
      ...(rewrite.form === undefined ? {} : { form: rewrite.form }),
      ...(protection === undefined ? {} : { protection }),
      ...(rewrite.causes?.length ? { causes: rewrite.causes } : {}),
    },
  };
}

export function toJsonSafe(safe: SafePublish): object {
  const { file, line, bus, destination, reason, heuristic, partialCommits, protection } = safe;
  return {
    file,
    line,
    bus,
    destination,
    reason,
    ...(heuristic === undefined ? {} : { heuristic }),
    ...(protection === undefined ? {} : { protection }),
    ...(partialCommits === undefined ? {} : { partialCommits }),
  };
}

export function toJsonSubscriber({
  file,
  line,
  name,
  bus,
  destination,
  inbox,
  writes,
  idempotent,
  readsHeaders,
  jobs,
  inboxJobs,
  unread,
}: Subscriber): object {
  return {
    file,
    line,
    name,
    bus,
    destination,
    ...(jobs === undefined ? {} : { jobs }),
    inbox,
    ...(inboxJobs === undefined ? {} : { inboxJobs }),
    ...(unread === undefined ? {} : { unread }),
    writes,
    ...(idempotent === undefined ? {} : { idempotent }),
    ...(readsHeaders === undefined ? {} : { readsHeaders }),
  };
}

function toJsonOutbox({ role, name, declared, inserts, relays, guards }: OutboxSeen): object {
  return {
    role,
    name,
    file: declared?.file ?? null,
    line: declared?.line ?? null,
    inserts: inserts.map(toJsonPlace),
    relays: relays.map(toJsonPlace),
    guards: guards.map(toJsonPlace),
  };
}

function toJsonPlace({ file, line, function: name }: OutboxPlace): object {
  return { file, line, function: name };
}

function toJsonPath(path: readonly CallSite[]): object[] {
  return path.map(({ file, line, function: name }) => ({ file, line, function: name }));
}
