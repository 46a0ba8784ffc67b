import type { Place } from '../../core/place.js';
import { canLoseEvent } from '../../core/protection.js';
import type { ScanResult } from '../../core/report.js';
import type { Format } from '../../report/format.js';
import type { PrettyOptions } from '../../report/pretty.js';
import { configFileName } from '../../workspace/config.js';
import { version } from '../../workspace/package.js';
import type { CommandContext } from '../context.js';
import { findCommonObstacles } from './obstacles.js';
import type { Scan } from './run.js';
import { adviseNext } from '../embedding.js';

export interface RenderOptions {
  readonly format: Exclude<Format, 'json'>;
  readonly context: CommandContext;
  readonly urlOf: (place: Place) => string;
}

/** The report in the format that was asked for; each reporter is loaded when it is needed. */
export async function render({ result, analysis }: Scan, { format, context, urlOf }: RenderOptions): Promise<string> {
  const tool = { name: 'outboxify', version: version() };
  switch (format) {
    case 'pretty': {
      const { renderPretty } = await import('../../report/pretty.js');
      const { hasCodemod } = await import('../../rewrite/typescript/reading/stacks/supported.js');
      const { nextFirstStep } = await import('../first-steps.js');
      const hasConfig = context.config.services.length > 0 || context.workspace.read(configFileName) !== null;
      const { style, hasLinks } = context.out;
      return renderPretty(result, {
        style,
        read: (file) => context.workspace.read(file),
        hasCodemod,
        causesOf: await findCauses(context, { result, analysis }),
        obstacles: await findCommonObstacles(context, { result, analysis }),
        next: adviseNext(await nextFirstStep(context, result.findings, { hasConfig }))[0] ?? null,
        urlOf: hasLinks ? urlOf : undefined,
        width: process.stdout.columns || undefined,
      });
    }
    case 'markdown':
      return (await import('../../report/markdown.js')).renderMarkdown(result);
    case 'html':
      return (await import('./html.js')).htmlReport({ result, analysis }, context, tool);
    default:
      return renderAnnotations(result, { format, tool, cwd: context.cwd });
  }
}

/** Loads the planner only for a project that has a rewritten handler which can lose an event. */
async function findCauses({ workspace, config }: CommandContext, scan: Scan): Promise<PrettyOptions['causesOf']> {
  if (!scan.result.findings.some(({ protection }) => canLoseEvent(protection))) return undefined;
  const { findStatedCauses } = await import('../../rewrite/stated-causes.js');
  return findStatedCauses({ workspace, config, analysis: await scan.analysis() });
}

async function renderAnnotations(
  result: ScanResult,
  options: {
    readonly format: 'sarif' | 'github' | 'gitlab';
    readonly tool: { name: string; version: string };
    readonly cwd: string;
  },
): Promise<string> {
  const { toAnnotations, scanRules } = await import('../../report/annotation.js');
  const annotations = toAnnotations(result);
  const folder = (await import('../../workspace/git.js')).findFolderInRepository(options.cwd);
  switch (options.format) {
    case 'sarif':
      return (await import('../../report/sarif.js')).renderSarif({
        tool: options.tool,
        annotations,
        rules: scanRules,
        skipped: result.skipped,
        unread: result.unread,
        folder,
      });
    case 'github':
      return (await import('../../report/github.js')).renderGithub(annotations, folder);
    case 'gitlab':
      return (await import('../../report/gitlab.js')).renderGitlab(annotations, folder);
  }
}
