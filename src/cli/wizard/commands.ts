import { CancelledError, RejectedCommit, ToolError } from '../../core/errors.js';
import { exitCode } from '../../core/exit-code.js';
import { commandLine } from '../../wizard/question.js';
import type { SetUpRequest } from '../../wizard/session.js';
import { branchPrefix } from '../../workspace/branches.js';
import { currentBranch } from '../../workspace/git.js';
import { resolveServices } from '../../workspace/services.js';
import { diskSink, type Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import { withEmbedding, type Attachment, type Embedding } from '../embedding.js';
import { reportError } from '../errors.js';
import { runCommandLine } from '../main.js';
import { saveWithAttachments, takeBackAttachments } from '../package/attachments.js';
import { reverse } from '../package/lock-file.js';
import { withInterrupt } from '../rewrite/stack.js';
import { describeSetUp, summariseSetUp, type SetUp } from './set-up-description.js';

/** Runs a command line, and returns whether it succeeded. */
export async function runCommand(args: readonly string[], embedding: Embedding = {}): Promise<boolean> {
  const code = await withEmbedding({ ...embedding, hasMenu: true }, () =>
    runCommandLine(['node', 'outboxify', ...args]),
  );
  if (code === exitCode.cancelled) throw new CancelledError();
  return code === exitCode.ok;
}

interface Written {
  readonly titles: string[];
  readonly changes: Map<string, Change>;
  readonly attachments: Attachment[];
  readonly toDo: Set<string>;
  readonly notices: Set<string>;
}

function startWritten(): Written {
  return { titles: [], changes: new Map(), attachments: [], toDo: new Set(), notices: new Set() };
}

/** Runs the commands of a set-up, and saves what they write as one change. Returns the titles of those that are kept. */
export async function runSetUp(open: () => Promise<CommandContext>, request: SetUpRequest): Promise<readonly string[]> {
  const context = await open();
  const written = startWritten();
  let setUp: SetUp;
  try {
    for (const task of request.tasks) await runTask(context, task, written);
    const { workspace, config } = await open();
    setUp = {
      service: request.service,
      services: resolveServices(workspace, config),
      // The patch has the configuration, and the to-do list names it.
      titles: request.tasks.flatMap(({ title, args }) =>
        args[0] !== 'init' && written.titles.includes(title) ? title : [],
      ),
      changes: [...written.changes.values()],
      attachments: written.attachments,
      toDo: [...written.toDo],
      notices: [...written.notices],
    };
  } catch (error) {
    if (request.saving !== 'write') takeBackAttachments(written.attachments);
    throw error;
  } finally {
    // Each command needs the files of the one before. The commit starts afresh, to see which files the user had changed.
    if (request.saving !== 'write') takeBack(context.cwd, written);
  }
  if (setUp.changes.length === 0) return [];
  context.out.print(`\n${summariseSetUp(setUp)}`);
  return request.saving === 'write' || (await commitSetUp(context, request, setUp)) ? written.titles : [];
}

/** Runs `args` on the files that the command `change` writes, and takes those back, also after Ctrl-C. */
export function runOnTrial(
  context: CommandContext,
  change: readonly string[],
  args: readonly string[],
): Promise<boolean> {
  const written = startWritten();
  return withInterrupt(async (signal) => {
    try {
      await runTask(context, { title: 'change', args: change }, written);
      if (signal.aborted) throw new CancelledError();
      if (written.titles.length === 0) return false;
      context.out.print(context.out.style.dim(`$ ${commandLine({ args })}`));
      return await runCommand(args);
    } finally {
      takeBack(context.cwd, written);
    }
  });
}

function takeBack(cwd: string, { changes }: Written): void {
  diskSink(cwd).apply(reverse([...changes.values()]));
}

/** A command's own output is shown only if it fails. */
async function runTask(
  { out }: CommandContext,
  { title, args }: SetUpRequest['tasks'][number],
  { titles, changes, attachments, toDo, notices }: Written,
): Promise<void> {
  out.print(out.style.dim(`$ ${commandLine({ args })}`));
  const held: string[] = [];
  const isDone = await runCommand(args, {
    filter(text) {
      held.push(text);
      return null;
    },
    onAttach: (attached) => void attachments.push(...attached),
    onWrite(written, description) {
      for (const change of written.filter(({ before, after }) => before !== after))
        changes.set(change.file, { ...(changes.get(change.file) ?? change), after: change.after });
      for (const each of description.toDo ?? []) toDo.add(each);
      for (const each of written.flatMap(({ notes }) => notes ?? [])) toDo.add(each);
      for (const each of description.notices ?? []) notices.add(each);
    },
  });
  if (isDone) titles.push(title);
  else for (const text of held) out.print(text);
}

async function commitSetUp(context: CommandContext, { saving, branch }: SetUpRequest, setUp: SetUp): Promise<boolean> {
  const start = await currentBranch(context.cwd);
  const base = saving !== 'commit' && start?.startsWith(branchPrefix) === true ? start : null;
  const flags = saving === 'commit' ? { commit: true } : { branch: true as const, pr: saving === 'pr' };
  try {
    await saveWithAttachments(context, flags, { ...setUp, description: describeSetUp(setUp, branch, base) });
    return true;
  } catch (error) {
    if (!(error instanceof ToolError) || error instanceof RejectedCommit) throw error;
    reportError(error, { out: context.out, asJson: false });
    return false;
  }
}
