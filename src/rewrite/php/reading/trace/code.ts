/** The tracer's and the rules' view of one service: its parsed PHP, its Symfony settings and its resolved calls. */
import type { Analysis } from '../../../../analysis/analysis.js';
import {
  isNotification,
  isStorable,
  MAILER,
  otherPublishes,
  type Finding,
  type ResolvedCall,
} from '../../../../core/finding.js';
import { oncePerObject, oncePerPair, oncePerText } from '../../../../core/memo.js';
import type { Span } from '../../../../core/place.js';
import { readSymfonySettings } from '../../../../frontends/symfony/read-settings.js';
import type { SymfonySettings } from '../../../../ir/symfony-settings.js';
import { generatedClassName } from '../../../../outbox-code/common/php-application.js';
import { isInFolder } from '../../../../workspace/paths.js';
import type { Workspace } from '../../../../workspace/workspace.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { spanOf, type Located } from '../source/nodes.js';
import { PhpProject } from '../source/project.js';

const spanKey = ({ file, start, end }: Span): string => `${file}:${start}:${end}`;

/** Indexes of the analysis, built once and shared by all rewrites that are planned on it. */
const sharedBy = oncePerObject((analysis: Analysis) => {
  const { findings } = analysis.result;
  const publishes = findings.filter(isStorable).map(({ publish }) => publish);
  const unpaired = otherPublishes(analysis.result).filter(
    (each) => !isNotification(each) && (each.reason === 'no-write' || each.reason === 'exclusive-branches'),
  );
  const byFile = Map.groupBy([...analysis.calls()], ({ span }) => span.file);
  return {
    calls: oncePerText(
      (file) => new Map(byFile.get(file)?.map((call) => [`${call.span.start}:${call.span.end}`, call])),
    ),
    buses: new Map([...publishes, ...unpaired].map(({ span, bus }) => [spanKey(span), bus])),
    findings: Map.groupBy(findings, ({ publish }) => spanKey(publish.span)),
    messages: new Set(publishes.flatMap(({ messageClasses = [] }) => messageClasses)),
    services: new Map<string, { readonly project: PhpProject; readonly settings: SymfonySettings }>(),
  };
});

/** A service's PHP and configuration, joined with what the analysis knows about its calls. */
export class PhpCode {
  readonly project: PhpProject;
  readonly settings: SymfonySettings;

  constructor(readonly context: CodemodContext) {
    const { analysis, workspace, service } = context;
    const shared = sharedBy(analysis).services.getOrInsertComputed(service.root, (root) => ({
      project: new PhpProject(workspace, root, analysis.facts),
      settings: readSymfonySettings(workspace, root),
    }));
    this.project = shared.project;
    this.settings = shared.settings;
  }

  get isOnMysql(): boolean {
    return this.context.service.database === 'mysql' || this.context.service.database === 'mariadb';
  }

  /**
   * Returns what the analysis knows of a call, such as its callee and effects. Undefined if it has not recorded the
   * call.
   */
  resolved(call: Located): ResolvedCall | undefined {
    return sharedBy(this.context.analysis).calls(call.file.path).get(`${call.node.start}:${call.node.end}`);
  }

  /** Whether a call may hand a message to a broker. */
  isPublish(call: Located): boolean {
    return sharedBy(this.context.analysis).buses.has(spanKey(spanOf(call)));
  }

  /** Whether a call may hand a mail to a broker. */
  isMail(call: Located): boolean {
    return sharedBy(this.context.analysis).buses.get(spanKey(spanOf(call))) === MAILER;
  }

  /** Returns the findings whose publish is this call. */
  findingsAt(call: Located): readonly Finding[] {
    return sharedBy(this.context.analysis).findings.get(spanKey(spanOf(call))) ?? [];
  }

  /** Whether some finding publishes messages of this class. */
  isPublished(name: string): boolean {
    return sharedBy(this.context.analysis).messages.has(name);
  }

  isGenerated(file: string): boolean {
    return isInFolder(file, this.context.service.outbox);
  }

  /** The fully qualified name of a generated class, such as `Routing/Route`. */
  generatedClass(name: string): string {
    return generatedClassName(this.context.workspace, this.context.service, name);
  }
}

/** Memoizes a function of a service's code and configuration, for all plans on one analysis and workspace with the same guesses. */
export function oncePerService<V>(make: (code: PhpCode) => V): (code: PhpCode) => V {
  const known = oncePerPair((_: PhpProject, _guesses: string) => new WeakMap<Workspace, V>());
  return (code) =>
    known(code.project, code.context.disabledGuesses?.join() ?? '').getOrInsertComputed(code.context.workspace, () =>
      make(code),
    );
}
