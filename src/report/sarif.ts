import type { Place } from '../core/place.js';
import { passedOver, type SkippedFile, type UnreadImport } from '../core/report.js';
import { fallbackPlace, toRepositoryPath, type Annotation } from './annotation.js';
import type { ToolName } from './json.js';
import { ruleHelp, type RuleText } from './rules.js';

export interface SarifInput {
  readonly tool: ToolName;
  readonly annotations: readonly Annotation[];
  readonly rules: readonly RuleText[];
  readonly skipped?: readonly SkippedFile[];
  readonly unread?: readonly UnreadImport[];
  /** The project's path from the top of its repository. */
  readonly folder?: string;
}

/** SARIF 2.1.0: https://docs.oasis-open.org/sarif/sarif/v2.1.0/ */
export function renderSarif({ tool, annotations, rules, skipped = [], unread = [], folder = '' }: SarifInput): string {
  const order = rules.map(({ id }) => id);
  const log = {
    $schema: 'https://json.schemastore.org/sarif-2.1.0.json',
    version: '2.1.0',
    runs: [
      {
        tool: { driver: { name: tool.name, semanticVersion: tool.version, rules: rules.map(toRule) } },
        columnKind: 'utf16CodeUnits',
        invocations: [
          {
            executionSuccessful: true,
            toolExecutionNotifications: [
              ...skipped.map((each) => toNotification(each, folder)),
              ...unread.map((each) => toImportNotification(each, folder)),
            ],
          },
        ],
        results: annotations.map((annotation) => toResult(annotation, order, folder)),
      },
    ],
  };
  return `${JSON.stringify(log, null, 2)}\n`;
}

function toRule(rule: RuleText): object {
  return {
    id: rule.id,
    name: rule.id.replace(/(?:^|-)([a-z0-9])/g, (_, letter: string) => letter.toUpperCase()),
    shortDescription: { text: rule.title },
    fullDescription: { text: `${rule.problem} ${rule.pain}`.trim() },
    help: { text: `${rule.problem} ${rule.cure}`, markdown: ruleHelp(rule) },
    defaultConfiguration: { level: 'error' },
    properties: { tags: ['reliability'] },
  };
}

function toResult(
  { rule, level, place, subject, message, fingerprint, steps, justification }: Annotation,
  order: readonly string[],
  folder: string,
): object {
  // GitHub rejects the whole report if one result has no location.
  const physicalLocation = toLocation(place ?? fallbackPlace, folder);
  const locations = [{ physicalLocation, logicalLocations: [{ fullyQualifiedName: subject }] }];
  const threadLocations = steps.map((step) => ({
    location: { physicalLocation: toLocation(step, folder), message: { text: step.text } },
  }));
  return {
    ruleId: rule,
    ...(order.includes(rule) ? { ruleIndex: order.indexOf(rule) } : {}),
    level: justification === undefined ? level : 'note',
    message: { text: message },
    locations,
    partialFingerprints: { 'outboxify/v1': fingerprint },
    ...(justification === undefined ? {} : { suppressions: [{ kind: 'inSource', justification }] }),
    ...(steps.length === 0 ? {} : { codeFlows: [{ threadFlows: [{ locations: threadLocations }] }] }),
  };
}

function toNotification(skipped: SkippedFile, folder: string): object {
  return {
    level: 'warning',
    message: { text: passedOver(skipped) },
    locations: [{ physicalLocation: { artifactLocation: toArtifact(skipped.file, folder) } }],
  };
}

function toImportNotification({ file, line, hint }: UnreadImport, folder: string): object {
  return {
    level: 'warning',
    message: { text: hint },
    locations: [{ physicalLocation: toLocation({ file, line }, folder) }],
  };
}

function toLocation({ file, line }: Place, folder: string): object {
  return { artifactLocation: toArtifact(file, folder), region: { startLine: Math.max(1, line) } };
}

function toArtifact(file: string, folder: string): object {
  return { uri: toRepositoryPath(folder, file).split('/').map(encodeURIComponent).join('/'), uriBaseId: '%SRCROOT%' };
}
