/**
 * Infers the class of the message that a call such as `$bus->dispatch($message)` sends. If `$message` is a parameter,
 * the class comes from the caller, so one helper can send a different class in each of its runs.
 */
import { sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { SEND_EMAIL_MESSAGE } from '../../../../ir/php.js';
import { argumentValues, parameterNames, type Located } from '../source/nodes.js';
import type { PhpCode } from './code.js';
import { isQueuedMail } from './external-calls.js';
import type { Level } from './steps.js';
import { assignedValues, classOf, parameterOf, withoutEnvelope } from './types.js';

/** An expression that an argument may come from. */
interface Source {
  /** Its name, if it is a variable that is never assigned. */
  readonly variable: string | null;
  readonly type: string | null;
}

/** By call, and then by the argument's position. */
const sources = new WeakMap<PhpNode, (readonly Source[])[]>();

/**
 * Returns the class of a call's argument, following a parameter up to the callers in this trace. Returns null if the
 * class is not known, or may be one of several.
 */
export function messageClass(code: PhpCode, level: Level, index: number): string | null {
  const { frame, file, node } = level;
  const known = sources.getOrInsertComputed(node, (): (readonly Source[])[] => []);
  const classes = (known[index] ??= readSources(code, level, index)).map(({ variable, type }) => {
    if (variable === null || frame.caller === null) return type;
    const position = parameterNames({ file, node: frame.fn }).indexOf(variable);
    if (position === -1) return type;
    return messageClass(code, frame.caller, position) ?? type;
  });
  if (!classes.every((each) => each === classes[0])) return null;
  return classes[0] ?? null;
}

function readSources(code: PhpCode, place: Located, index: number): readonly Source[] {
  const { project } = code;
  const { file, node: call } = place;
  if (code.isMail(place) || isQueuedMail(code, place, code.resolved(place)))
    return [{ variable: null, type: SEND_EMAIL_MESSAGE }];
  const argument = argumentValues(call)[index];
  if (argument === undefined) return [];
  return sourcesOf({ file, node: argument }, 0).map((node) => {
    const isUnassigned = node.type === 'variable_name' && assignedValues({ file, node }).length === 0;
    return { variable: isUnassigned ? sourceOf(file, node) : null, type: classOf(project, { file, node }) };
  });
}

/** The expressions that a value may come from, through local variables, conditions and envelopes. */
function sourcesOf({ file, node: written }: Located, depth: number): readonly PhpNode[] {
  const node = withoutEnvelope({ file, node: written });
  const isLocal = node.type === 'variable_name' && parameterOf({ file, node }) === undefined;
  const arms = node.type === 'conditional_expression' ? node.children.slice(-2) : [];
  const inner = isLocal ? assignedValues({ file, node }) : arms;
  if (inner.length === 0 || depth > 3) return [node];
  return inner.flatMap((each) => sourcesOf({ file, node: each }, depth + 1));
}
