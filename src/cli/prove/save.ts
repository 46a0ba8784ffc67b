import type { HandlerProof } from '../../core/proof.js';
import type { HandlerState } from '../../plan/handlers.js';
import { findProofs, indexAmongNamesakes } from '../../plan/proofs.js';
import { readProvedCode } from '../../plan/proved-code.js';
import { printable } from '../../report/text.js';
import { readModifiedTime } from '../../workspace/folder.js';
import { addProof, proofFolder, proofPrefix, readProofs, type ProofRecord } from '../../workspace/proofs.js';
import { diskSink } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import { readProject } from '../facts.js';

/** Stores the result of each handler that the command reached, in place of its last one of that kind. */
export async function saveProofs(
  context: CommandContext,
  handlers: readonly HandlerState[],
  proofs: readonly HandlerProof[],
  command: readonly string[],
): Promise<void> {
  const { cwd, workspace, out } = context;
  const reached = proofs
    .filter(({ verdict, observed }) => verdict !== 'not-proved' || observed.calls > 0)
    .filter((proof) => handlers.some((handler) => isResultOf(proof, handler)));
  if (reached.length === 0) return;
  const { analysis, facts } = await readProject(context);
  const project = { workspace, analysis, services: facts.services.map(({ config }) => config) };
  const records: ProofRecord[] = [];
  for (const proof of reached) {
    const { name, file, verdict, summary, observed, kill } = proof;
    const handler = facts.handlers.find((each) => isResultOf(proof, each));
    const code = handler === undefined ? null : readProvedCode(project, handler);
    if (handler === undefined || code === null || code.files.some((each) => wasEdited(context, each))) {
      out.note(printable(`The result of '${name}' is not saved: its code was edited during the run.`));
      continue;
    }
    const known = findProofs(project, facts.handlers, (each) => isSameKind(each, proof)).get(handler);
    if (known?.isOutdated === false && !replaces(proof, known)) continue;
    records.push({
      name,
      file,
      index: indexAmongNamesakes(handler, facts.handlers),
      stage: handler.stage,
      verdict,
      summary,
      observed,
      kill,
      command: withoutArguments(command),
      recordedAt: new Date().toISOString(),
      checksum: code.checksum,
      runtime: code.runtime,
    });
  }
  const replaced = readProofs(workspace).filter((each) =>
    records.some((record) => proofPrefix(record) === proofPrefix(each) && isSameKind(record, each)),
  );
  diskSink(cwd).apply([
    ...records.map(addProof),
    ...replaced.map(({ path: file }) => ({ file, before: workspace.read(file), after: null })),
  ]);
  if (records.length > 0)
    out.note(`Saved in ${proofFolder}. 'outboxify rewrite <handler> --commit' or '--pr' adds it to the rewrite.`);
}

function isSameKind(one: Pick<HandlerProof, 'kill'>, other: Pick<HandlerProof, 'kill'>): boolean {
  return (one.kill === undefined) === (other.kill === undefined);
}

/** An inconclusive run never hides a fault, and a run on mocks never hides a proof. */
function replaces({ verdict, observed }: HandlerProof, known: ProofRecord): boolean {
  if (verdict !== 'not-proved' || known.verdict === 'not-proved') return true;
  return known.verdict === 'proved' && observed.maxTransactionMs !== null;
}

function isResultOf({ file, line, name }: HandlerProof, handler: HandlerState): boolean {
  return file === handler.file && line === handler.line && name === handler.name;
}

function wasEdited({ cwd, openedAt = Infinity }: CommandContext, file: string): boolean {
  const editedAt = readModifiedTime(cwd, file);
  // A time in the future comes from another machine's clock.
  return editedAt > openedAt && editedAt <= Date.now();
}

/** Any argument or variable may be a secret, so only the program is kept, with the script that a known runner starts. */
function withoutArguments(command: readonly string[]): string | null {
  const line = command.join(' ').trim();
  const [start] =
    /^(?:(?:npm|pnpm|yarn|bun|composer)(?: run)? |(?:npx|node|php|make) )?[\w.][\w.:/-]*(?=\s|$)/.exec(line) ?? [];
  if (start === undefined || start.includes('//')) return null;
  return start === line ? start : `${start} …`;
}
