import { isNotification, isStorable, type Finding } from '../../core/finding.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { RewriteVerdict } from '../../plan/checklist.js';
import type { ProjectFacts } from '../../plan/facts.js';
import { nextGates } from '../../plan/gates.js';
import type { HandlerState } from '../../plan/handlers.js';
import { overviewOf } from '../../plan/overview.js';
import { renderHtml } from '../../report/html.js';
import type { FindingCard } from '../../report/html/findings.js';
import type { ToolName } from '../../report/json.js';
import { serviceOf } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { projectFacts } from '../facts.js';
import { previewsOf } from '../previews.js';
import { readProgress } from '../progress.js';
import type { Scan } from './run.js';

const mapSize = 15;

/** The HTML report: the scan, with the plan's overview and a command for each finding. */
export async function htmlReport(scan: Scan, context: CommandContext, tool: ToolName): Promise<string> {
  const analysis = await scan.analysis();
  const facts = projectFacts(context, analysis);
  const { rewriteOf } = await previewsOf(context, analysis);
  const progress = await readProgress(context, { analysis, facts });
  // A card's own command needs a clean work tree, so the step before it must commit too.
  const committing: ProjectFacts = { ...facts, saving: '--commit' };
  const cards = [
    ...facts.handlers.flatMap((handler) =>
      handler.findings.map((finding) => ({
        finding,
        service: handler.service,
        ...fixOf(finding, { handler, facts: committing, verdict: rewriteOf(finding) }),
      })),
    ),
    ...analysis.result.findings.filter((finding) => !isStorable(finding)).map((finding) => warningCard(finding, facts)),
  ];
  const read = (file: string): string | null => context.workspace.read(file);
  return renderHtml(scan.result, { tool, overview: overviewOf(progress, mapSize), cards, read });
}

interface Situation {
  readonly handler: HandlerState;
  readonly facts: ProjectFacts;
  readonly verdict: RewriteVerdict;
}

function fixOf(
  { id, ignored }: Finding,
  { handler, facts, verdict }: Situation,
): Pick<FindingCard, 'fix' | 'notes' | 'command'> {
  if (ignored !== undefined) return { fix: 'left on purpose', notes: [], command: `${invocation} explain ${id}` };
  const { possible, reasons, questions = [] } = verdict;
  const refusals = reasons.filter(({ code }) => code !== 'gate-not-met' && code !== 'no-outbox');
  if (
    !possible &&
    (refusals.length > 0 || (questions.length === 0 && reasons.some(({ code }) => code === 'no-outbox')))
  )
    return { fix: 'by hand', notes: reasons.map(({ message }) => message), command: `${invocation} explain ${id}` };
  const stage = handler.stage === 'legacy' ? 'dual-publish' : 'outbox-only';
  return {
    fix: questions.length > 0 ? 'needs answers' : 'automatic',
    notes: [
      ...nextGates(handler, facts).flatMap((gate) =>
        gate.reasons.slice(0, 1).map(({ message }) => `Before you start: ${message}`),
      ),
      ...questions.map(({ id: question, text, choices }) => {
        const answers = choices.map(({ value }) => `--answer ${shellWord(`${question}=${value}`)}`);
        return `${text} Add ${answers.join(' or ')}.`;
      }),
    ],
    command: `${invocation} rewrite ${shellWord(handler.subject)} --to ${stage} --commit`,
  };
}

function warningCard(finding: Finding, { services }: ProjectFacts): FindingCard {
  const note =
    finding.publish.transport === 'in-process'
      ? 'The event stays in the process, so an outbox cannot carry it.'
      : isNotification(finding.publish)
        ? 'Symfony dispatches this message itself, so a rewrite cannot store it.'
        : 'This is a guess from the names of the packages that the handler calls.';
  return {
    finding,
    service:
      serviceOf(
        services.map(({ config }) => config),
        finding.handler.file,
      )?.name ?? '',
    fix: isNotification(finding.publish) ? 'by hand' : 'warning only',
    notes: [note],
    command: `${invocation} explain ${finding.id}`,
  };
}
