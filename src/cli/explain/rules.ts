import { outboxRules } from '../../check/outboxes/rules.js';
import { codeRules } from '../../check/code-rules.js';
import { gateReasons } from '../../plan/reasons.js';
import { proofRules } from '../../prove/rules.js';
import { findingRules, safeReasons, stageTexts } from '../../report/rules.js';
import { questionKinds, type QuestionKind } from '../../rewrite/engine/questions/kinds.js';
import { refusalReasons } from '../../rewrite/engine/reasons.js';
import { mongodbRules } from '../../check/schema/mongodb/check.js';
import { readRulePage } from '../../check/schema/rule-page.js';
import { schemaRules } from '../../check/schema/rules.js';
import { guesses } from '../../core/guess.js';
import { assumptions, heuristicIds, type HeuristicId } from '../../core/heuristic.js';
import type { Problem } from '../../core/problem.js';
import { earlyCommits } from './ids/early-commits.js';
import { errors } from './ids/errors.js';
import { notices } from './ids/notices.js';
import { relayEvents } from './ids/relay-events.js';
import { questionDetails } from './question-details.js';
import { refusalDetails } from './refusal-details.js';
import { ruleDetails } from './rule-details.js';

/** A rule, reason or stage that `explain` knows by its id. */
export interface ExplainedRule {
  readonly id: string;
  readonly group:
    | 'finding'
    | 'safe publish'
    | 'stage'
    | 'heuristic'
    | 'guess of a rewrite'
    | 'refusal of a rewrite'
    | 'gate that is not met'
    | 'rule of check'
    | 'result of prove'
    | 'question of a rewrite'
    | 'error'
    | 'note of a command'
    | "event in the relay's log"
    | 'reason for an early commit';
  readonly text: string;
  readonly pain: string | null;
  readonly cure: string | null;
  readonly severity?: Problem['severity'];
  /** Further paragraphs. */
  readonly details?: readonly string[];
  /** The kind of question that has this id. A refusal can have the same one. */
  readonly question?: QuestionKind;
}

/** Looks an id up among findings, reasons for a safe publish, stages and refusals. */
export function findRule(id: string): ExplainedRule | null {
  const paged = pagedRules.find((rule) => rule.id === id);
  if (paged === undefined) {
    const rule = allRules().find((each) => each.id === id);
    return rule === undefined
      ? null
      : { ...rule, ...(questionKinds.has(id) ? { question: questionKinds.get(id) } : {}) };
  }
  const { problem, solution } = readRulePage(id, paged.room);
  return { id, group: 'rule of check', text: `${paged.title}.`, pain: indented(problem), cure: indented(solution) };
}

export function findQuestionKind(id: string): ExplainedRule | null {
  const question = questionKinds.get(id);
  return question === undefined
    ? null
    : {
        id,
        group: 'question of a rewrite',
        text: question.about,
        pain: null,
        cure: null,
        question,
        details: questionDetails[id] ?? [],
      };
}

/** Looks an id up among those of errors, notes and logs. */
export function findMessageId(id: string): ExplainedRule | null {
  return messageIds().find((each) => each.id === id) ?? null;
}

function messageIds(): readonly ExplainedRule[] {
  return [
    ...plain('error', errors),
    ...plain('note of a command', notices),
    ...plain("event in the relay's log", relayEvents),
    ...plain('reason for an early commit', earlyCommits).map((rule) => ({
      ...rule,
      pain: 'A crash after that commit can leave its writes without their event.',
    })),
  ];
}

export function ruleIds(): readonly string[] {
  return [...allRules(), ...pagedRules].map(({ id }) => id);
}

/** Rules that have a page of their own, and the room it is in. */
export const pagedRules = [
  ...schemaRules.map(({ id, title }) => ({ id, title, room: 'schema' })),
  ...outboxRules.map(({ id, title }) => ({ id, title, room: 'outboxes' })),
];

/** Heuristics that apply before writes and publishes are paired. */
export const unlistedHeuristics: ReadonlySet<HeuristicId> = new Set([
  'cache-or-logger',
  'socket-object',
  'throwing-function',
  'test-file',
  'docs-folder',
]);

/** The heuristics that lower a finding to a warning, and hide nothing. */
export const loweringHeuristics: ReadonlySet<HeuristicId> = new Set([
  'offset-field',
  'cursor-field',
  'attempt-field',
  'reply-topic',
]);

function explainHeuristic(id: HeuristicId): ExplainedRule {
  return {
    id,
    group: 'heuristic',
    text: assumptions[id],
    pain: null,
    cure: adviseTurningOff(id),
    details: [describeTrace(id)],
  };
}

/** Says where a report shows that a heuristic has applied. */
function describeTrace(id: HeuristicId): string {
  if (loweringHeuristics.has(id))
    return 'Such a heuristic hides nothing. The finding is a warning, with the id in the field `warning` of `scan --format json`.';
  return unlistedHeuristics.has(id)
    ? 'Such a heuristic applies before writes and publishes are paired. A publish that it hides is in no list, and one next to a hidden write is safe with `no-write`. To see what it hides, turn it off and scan again. Without `test-file`, list your real tests under `exclude`.'
    : 'A publish that such a heuristic hides is listed as safe, with the id in the field `heuristic` of `scan --format json`. If several apply, the next one is shown when you turn the first off. A publish that is unresolved, or a finding with another write, shows no id.';
}

export const ALL_GUESSES: ExplainedRule = {
  id: 'guesses',
  group: 'guess of a rewrite',
  text: 'Where no code or package shows a fact, a rewrite may go by a name. It prints each guess that a protection rests on.',
  pain: null,
  cure: 'To turn one off, add its id to "disabledHeuristics" in outboxify.json.',
  details: Object.entries(guesses).map(([id, text]) => `${id}: ${text}`),
};

function adviseTurningOff(id: string): string {
  return `If that is wrong in your project, add "${id}" to "disabledHeuristics" in outboxify.json.`;
}

/** Returns the rules of other groups that have the same id. */
export function otherMeanings({ id, group }: ExplainedRule): readonly ExplainedRule[] {
  return [...allRules(), ...messageIds()].filter((rule) => rule.id === id && rule.group !== group);
}

/** Returns all rules that have no page of their own. */
export function allRules(): readonly ExplainedRule[] {
  return [
    ...Object.values(findingRules).map(({ id, problem, pain, cure }): ExplainedRule => ({
      id,
      group: 'finding',
      text: problem,
      pain,
      cure,
    })),
    ...plain('safe publish', safeReasons),
    ...plain('stage', stageTexts),
    ...plain('refusal of a rewrite', refusalReasons).map((rule) => ({
      ...rule,
      details: refusalDetails[rule.id] ?? [],
    })),
    ...plain('gate that is not met', gateReasons),
    ...heuristicIds.map(explainHeuristic),
    ...plain('guess of a rewrite', guesses).map((rule) => ({ ...rule, cure: adviseTurningOff(rule.id) })),
    ...plain('rule of check', mongodbRules),
    ...[...codeRules, ...proofRules].map(({ id, title, severity, problem, solution }, index): ExplainedRule => ({
      id,
      severity,
      group: index < codeRules.length ? 'rule of check' : 'result of prove',
      text: `${title}.`,
      pain: problem,
      cure: solution.replaceAll('`', "'"),
      ...(ruleDetails[id] === undefined ? {} : { details: ruleDetails[id] }),
    })),
  ];
}

/** A page without its code fences, below a heading. */
function indented(text: string): string {
  return text
    .replace(/^```\w*\n?/gm, '')
    .replaceAll(/\n+/g, '\n  ')
    .trim();
}

function plain(group: ExplainedRule['group'], texts: Readonly<Record<string, string>>): readonly ExplainedRule[] {
  return Object.entries(texts).map(([id, text]) => ({ id, group, text, pain: null, cure: null }));
}
