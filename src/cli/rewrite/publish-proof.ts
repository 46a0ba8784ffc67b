// `rewrite <handler> --commit` or `--pr`, for a handler that is rewritten and has been through `prove` since.
import { note } from '../../core/note.js';
import { ToolError } from '../../core/errors.js';
import { shellWord } from '../../core/invocation.js';
import { isAt } from '../../core/subject.js';
import type { HandlerState } from '../../plan/handlers.js';
import { proveCommand } from '../../plan/proof-text.js';
import type { ProofState } from '../../plan/proofs.js';
import { readProvedCode } from '../../plan/proved-code.js';
import { branchPrefix, rememberCheckout } from '../../workspace/branches.js';
import { commit, createBranch, currentBranch, git } from '../../workspace/git.js';
import { projectFacts } from '../facts.js';
import { assertCanCommit, uncommittedWork } from '../git/checks.js';
import { fitToRepository } from '../git/commitlint.js';
import { commitMessage, pullRequestBody, type Description } from '../git/description.js';
import { publishBranch } from '../git/pull-request.js';
import { findRewriteCommit, type RewriteCommit } from '../git/rewrite-commit.js';
import { newBranchName, type Saved } from '../git/save.js';
import type { RewriteOptions } from '../options.js';
import type { Analysed } from './job.js';
import { PROOF_TITLE, proofSection, uncommittedProofFiles } from './proof.js';
import { lookUp } from '../../core/look-up.js';

/** Commits the result and, with `--pr`, brings it to the pull request. Null if the command asks for a rewrite instead. */
export async function publishProof(project: Analysed, options: RewriteOptions, subject: string): Promise<Saved | null> {
  const { cwd, workspace } = project.context;
  const facts = projectFacts(project.context, project.analysis);
  const handler = findNamed(facts.handlers, subject);
  if (handler === undefined || handler.stage === 'legacy' || (options.to ?? handler.stage) !== handler.stage)
    return null;
  const proof = facts.proofs?.get(handler);
  if (proof === undefined) return null;
  if (proof.isOutdated)
    throw new ToolError(`'${subject}' is at ${handler.stage}, and its code has changed since its last proof.`, {
      code: 'proof-outdated',
      hint: `Run '${proveCommand(subject)}' first.`,
    });
  await assertCanCommit(cwd, { ...options, allowDirty: true }, []);
  const services = facts.services.map(({ config }) => config);
  await assertCommitted(
    cwd,
    handler,
    readProvedCode({ workspace, analysis: project.analysis, services }, handler).files,
  );
  await assertCanCommit(cwd, options, []);
  return commitAndPublish(cwd, options, proof);
}

function findNamed(handlers: readonly HandlerState[], subject: string): HandlerState | undefined {
  const found = lookUp(handlers, subject, (each) => ({
    ...each,
    isAt: each.subject === subject || isAt(subject, each),
  }));
  return found.length === 1 ? found[0] : undefined;
}

/** Otherwise the pull request would show a result for code that it does not have. */
async function assertCommitted(cwd: string, { subject, stage }: HandlerState, files: readonly string[]): Promise<void> {
  const [dirty] = await uncommittedWork(cwd, files);
  if (dirty === undefined) return;
  const rewrite = `outboxify rewrite ${shellWord(subject)}`;
  throw new ToolError(`The proof of '${subject}' ran on changes that are not committed, in '${dirty}'.`, {
    code: 'dirty-file',
    hint: `Commit them, and run this again. If they are the rewrite itself, '${rewrite} --undo --write' and then '${rewrite} --to ${stage} --pr' keep the proof and add the full description.`,
  });
}

async function commitAndPublish(cwd: string, options: RewriteOptions, proof: ProofState): Promise<Saved> {
  const description: Description = {
    subject: `outbox: record the proof of ${proof.name}`,
    branch: `proof-${proof.name}`,
    sections: (quote) => [proofSection(proof, quote)],
  };
  const [start, files] = [await currentBranch(cwd), await uncommittedProofFiles(cwd, proof)];
  const outcome: Saved['outcome'] = {
    outcome: files.length === 0 ? 'nothing-to-do' : 'written',
    reasons: [],
    files: files.map((path) => ({ path, change: path === proof.path ? 'created' : 'deleted' })),
    patch: '',
  };
  const stays = typeof options.branch !== 'string' && start?.startsWith(branchPrefix) === true;
  const branch = stays ? null : await newBranchName(cwd, options, description);
  const rewrite = await findRewriteCommit(cwd, proof, branch === null ? start : null);
  if (files.length === 0 && (options.pr !== true || (branch !== null && rewrite === null)))
    return { outcome, notes: [note('saved', 'The proof is committed already, or git ignores it.')] };
  const goBack = await rememberCheckout(cwd);
  if (branch !== null) await createBranch(cwd, branch);
  try {
    const message = await fitToRepository(cwd, commitMessage(description));
    const hash = files.length === 0 ? null : await commit(cwd, files, message);
    const place = branch === null ? '' : ` on '${branch}'`;
    const notes = hash === null ? [] : [note('saved', `Committed ${hash.slice(0, 9)}${place}: ${description.subject}`)];
    if (options.pr !== true) return { outcome, notes };
    const stackedOn = branch === null ? (rewrite?.stackedOn ?? null) : null;
    const base = branch === null ? (stackedOn ?? rewrite?.startedFrom ?? null) : start;
    const branches = {
      head: branch ?? start ?? 'HEAD',
      base,
      isStacked: stackedOn !== null,
      commits: await countFrom(cwd, rewrite),
    };
    const whole = rewrite === null ? description : withProof(rewrite.description, proof);
    const published = await publishBranch(cwd, branches, { ...whole, comment: pullRequestBody(description) });
    return { outcome, ...published, notes: [...notes, ...published.notes] };
  } finally {
    if (branch !== null && options.branch === undefined) await goBack();
  }
}

async function countFrom(cwd: string, rewrite: RewriteCommit | null): Promise<number> {
  return rewrite === null ? 1 : 1 + Number(await git(cwd, ['rev-list', '--count', `${rewrite.hash}..HEAD`]));
}

function withProof(rewrite: Description, proof: ProofState): Description {
  return {
    ...rewrite,
    sections(quote) {
      const sections = rewrite.sections(quote);
      const at = sections.findIndex(({ title }) => title === PROOF_TITLE);
      const section = proofSection(proof, quote);
      // The last section says how to roll back.
      return at < 0 ? sections.toSpliced(-1, 0, section) : sections.with(at, section);
    },
  };
}
