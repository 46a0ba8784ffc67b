import { outboxRules } from '../../check/outboxes/rules.js';
import { codeRules } from '../../plan/code-rules.js';
import { gateReasons } from '../../plan/reasons.js';
import { proofRules } from '../../prove/rules.js';
import { findingRules, safeReasons, stageTexts } from '../../report/rules.js';
import { questionKinds, type QuestionKind } from '../../rewrite/engine/questions/kinds.js';
import { refusalReasons } from '../../rewrite/engine/reasons.js';
import { mongodbRules } from '../../check/schema/mongodb/check.js';
import { readRulePage } from '../../check/schema/rule-page.js';
import { schemaRules } from '../../check/schema/rules.js';

/** A rule, reason or stage that `explain` knows by its id. */
export interface ExplainedRule {
  readonly id: string;
  readonly group:
    | 'finding'
    | 'safe publish'
    | 'stage'
    | 'refusal of a rewrite'
    | 'gate that is not met'
    | 'rule of check'
    | 'result of prove'
    | 'question of a rewrite';
  readonly text: string;
  readonly pain: string | null;
  readonly cure: string | null;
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
    : { id, group: 'question of a rewrite', text: question.about, pain: null, cure: null, question };
}

export function ruleIds(): readonly string[] {
  return [...allRules(), ...pagedRules].map(({ id }) => id);
}

/** Rules that have a page of their own, and the room it is in. */
const pagedRules = [
  ...schemaRules.map(({ id, title }) => ({ id, title, room: 'schema' })),
  ...outboxRules.map(({ id, title }) => ({ id, title, room: 'outboxes' })),
];

function allRules(): readonly ExplainedRule[] {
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
    ...plain('refusal of a rewrite', refusalReasons),
    ...plain('gate that is not met', gateReasons),
    ...plain('rule of check', mongodbRules),
    ...[...codeRules, ...proofRules].map(({ id, title, problem, solution }, index): ExplainedRule => ({
      id,
      group: index < codeRules.length ? 'rule of check' : 'result of prove',
      text: `${title}.`,
      pain: problem,
      cure: solution.replaceAll('`', "'"),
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
