import type { Question, RiskList } from '../core/outcome.js';
import { formatSourceLines } from '../report/source-lines.js';
import { printable, type TextStyle } from '../report/text.js';
import { kindOf } from '../rewrite/engine/questions/kinds.js';
import { answersAccepting, isRisk, listRisks, riskLines } from '../rewrite/engine/risks.js';
import { allowsHooks } from './hooks.js';
import { PROVE, proveRewrite } from './prove.js';
import { chooseSaving, runAndSave } from './saving.js';
import { listSome } from './screens.js';
import type { ProjectView, Proposal, Rewrite, Saving, Session } from './session.js';

/** Shows one handler or subscriber, asks the rewrite's questions, shows the diff, and offers to keep it. */
export async function proposeRewrite(session: Session, view: ProjectView, { step, target }: Rewrite): Promise<void> {
  const { print, style } = session;
  print(view.describe(step, target));
  const answers: Record<string, string> = {};
  let proposal = await view.prepare(step, target, answers);
  const earlier = proposal.questions.length > 0 ? (session.answers ?? {}) : {};
  if (Object.keys(earlier).length > 0) proposal = await view.prepare(step, target, earlier);
  let form: 'explicit' | undefined;
  while (proposal.reasons.length === 0) {
    const { addsHooks } = proposal;
    if (addsHooks !== undefined && form === undefined && !(await allowsHooks(session, [addsHooks]))) form = 'explicit';
    else if (proposal.questions.length === 0) break;
    // An answer can add or remove risks, so those come last.
    const questions = proposal.questions.filter((each) => !isRisk(each));
    const risks = questions.length === 0 ? listRisks(proposal.questions) : undefined;
    if (risks !== undefined) {
      if (!(await askToAccept(session, risks, proposal))) return showRefusal(session, proposal);
      Object.assign(answers, answersAccepting(risks));
    }
    for (const question of questions) {
      const answer = await ask(session, question);
      if (answer === null) return showRefusal(session, proposal);
      answers[question.id] = answer;
    }
    proposal = await view.prepare(step, target, { ...earlier, ...answers }, form);
  }
  if (proposal.reasons.length > 0) {
    const wasOffered = view.steps.some(({ targets }) => targets.includes(target));
    const mayBeDueToAnswer =
      Object.keys(answers).length > 0 && proposal.reasons.every(({ code }) => code !== 'scan-differs');
    if (wasOffered && (!mayBeDueToAnswer || form !== undefined)) session.refused.push({ step, target });
    return showRefusal(session, proposal);
  }
  print(`\n${colourDiff(proposal.patch, style)}`);
  if (proposal.newFiles.length > 0) print(`New files: ${proposal.newFiles.map(printable).join(', ')}\n`);
  for (const note of proposal.notes) print(`${printable(note)}\n`);
  // A commit without these files would not work.
  const uncommitted = (await session.git?.uncommittedFiles(proposal.needs)) ?? [];
  if (uncommitted.length > 0)
    print(style.yellow(`To commit this change, first commit the files that it needs: ${listSome(uncommitted)}`));
  const offered: readonly Saving[] = uncommitted.length > 0 ? ['write'] : ['pr', 'branch', 'commit', 'write'];
  const reused = Object.entries(earlier).filter(([id]) => !(id in answers) && proposal.answers?.[id] !== undefined);
  const flags = [
    ...(form === undefined ? [] : ['--form', form]),
    ...[...reused, ...Object.entries(answers)].flatMap(([id, value]) => ['--answer', `${id}=${value}`]),
  ];
  const { nameToProve: name = '' } = proposal;
  const question = { message: 'Keep this change?', offered, others: name === '' ? [] : [PROVE] };
  let saving = await chooseSaving(session, question);
  let isProved: boolean | null = null;
  while (saving === PROVE.value) {
    isProved = (await proveRewrite(session, { name, args: [...target.args, ...flags] })) ?? isProved;
    saving = await chooseSaving(session, { ...question, isDoubtful: isProved === false });
  }
  if (saving === null) return;
  const args = [...target.args, ...flags];
  const isKept = await runAndSave(session, {
    title: `${step === 'inbox' ? 'Inbox' : `Rewrite to ${step}`} of ${target.label}`,
    args,
    saving,
  });
  if (isKept) session.answers = { ...session.answers, ...proposal.answers };
}

/** The first choice leaves the code alone, so that a hasty Enter accepts no change in behaviour. */
async function ask(
  { asker, print }: Session,
  { id, text, lines, choices, recommended }: Question,
): Promise<string | null> {
  print(
    [
      '',
      printable(text),
      ...formatSourceLines(lines),
      ...choices.map((choice) => `  ${choice.value}: ${printable(choice.text)}`),
    ].join('\n'),
  );
  // Only the owner can weigh a lost event against the other answers to a gap.
  if (recommended !== undefined && kindOf(id) !== 'gap')
    print(`Recommended: ${recommended.value}. ${printable(recommended.reason)}`);
  const offered = choices.map(({ value }, index) => ({ value: String(index), label: value }));
  const answer = await asker.choose({
    message: 'Your answer?',
    choices: [{ value: 'none', label: 'Leave it for now' }, ...offered],
  });
  return choices[Number(answer)]?.value ?? null;
}

async function askToAccept({ asker, print }: Session, risks: RiskList, { observed = [] }: Proposal): Promise<boolean> {
  const isOne = risks.items.length === 1;
  print(['', isOne ? 'Risk:' : 'Risks, worst first:', ...[...riskLines(risks), ...observed].map(printable)].join('\n'));
  const answer = await asker.choose({
    message: isOne ? 'Accept this risk?' : 'Accept these risks?',
    choices: [
      { value: 'no', label: 'Leave it for now' },
      { value: 'yes', label: 'Yes' },
    ],
  });
  return answer === 'yes';
}

function showRefusal({ print, style }: Session, { reasons, snippet, notes }: Proposal): void {
  if (reasons.length > 0) print(`\n${style.bold('This cannot be rewritten safely:')}`);
  for (const { code, message } of reasons) print(`  - ${printable(message)} ${style.dim(`(${code})`)}`);
  if (snippet !== null) print(`\nTo do it by hand:\n\n${snippet}`);
  else if (reasons.length > 0) for (const note of notes) print(printable(note));
}

function colourDiff(patch: string, style: TextStyle): string {
  const colour = (line: string): string => {
    if (/^(?:diff |--- a\/|\+\+\+ b\/)/.test(line)) return style.bold(line);
    if (line.startsWith('@@')) return style.cyan(line);
    return line.startsWith('+') ? style.green(line) : line.startsWith('-') ? style.red(line) : line;
  };
  return patch.split(/\r?\n/).map(colour).join('\n');
}
