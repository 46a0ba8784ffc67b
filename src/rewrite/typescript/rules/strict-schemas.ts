/** Finds where a subscriber checks its message against a schema that rejects unknown fields, and so an added `eventId`. */
import { ts } from '../../../core/typescript.js';
import { callsIn, isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import { findPackage } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources } from '../reading/code/sources.js';
import { calleeFunctions, endsOf, packageExportOf, propertiesOf } from '../reading/values/origins.js';

const VALIDATES = /^(?:(?:safe)?parse|validate|assert|attempt|check|decode|create$|is$|isValid)/i;
const CLOSES = /^(?:strictObject|noUnknown|exact)$/;
const OPENS = /^(?:passthrough|strip|loose|catchall|unknown|pattern)$/;
const ALLOWS = /\beventId\b|\b(?:allow|strip)Unknown\s*:\s*true\b/;
/** Their objects reject unknown fields unless told otherwise. */
const CLOSED_BY_DEFAULT = /^(?:(?:@hapi\/)?joi|superstruct)$/;
const MAX_DEPTH = 12;

/** Looks at the subscriber's function, the functions that it calls itself, and its pipes. */
export function findStrictCheck(code: Code, fn: FunctionNode, isOfNest: boolean): ts.Node | undefined {
  const callees = callsIn(fn).flatMap((call) => calleeFunctions(code, call).filter(isFunctionNode));
  const check = [fn, ...callees].flatMap(callsIn).find((call) => rejectsUnknown(code, call));
  return check ?? (isOfNest ? findStrictPipe(code, fn) : undefined);
}

function rejectsUnknown(code: Code, call: ts.CallExpression): boolean {
  const { expression } = call;
  const isMethod = ts.isPropertyAccessExpression(expression);
  if ((isMethod && !VALIDATES.test(methodOf(call))) || ALLOWS.test(call.getText())) return false;
  const given = VALIDATES.test(isMethod ? methodOf(call) : expression.getText()) ? call.arguments : [];
  return [isMethod ? expression.expression : expression, ...given].some((each) => isClosed(code, each, 0));
}

/** Reads a schema from its last link back to its first. The schemas of its fields do not count. */
function isClosed(code: Code, schema: ts.Node, depth: number): boolean {
  if (depth > MAX_DEPTH) return false;
  return endsOf(code, schema).some((end) => {
    if (ts.isObjectLiteralExpression(end)) return !ALLOWS.test(end.getText()) && hasClosingOption(code, end);
    if (!ts.isCallExpression(end) || ALLOWS.test(end.getText())) return false;
    const { expression } = end;
    const name = ts.isPropertyAccessExpression(expression) ? expression.name.text : expression.getText();
    if (OPENS.test(name) && end.arguments[0]?.getText() !== 'false') return false;
    const module = packageExportOf(code, expression)?.module ?? findPackage(code, end) ?? '';
    // Yup's and Joi's `strict` only turn conversions off.
    if (CLOSES.test(name) || (name === 'strict' && !/\b(?:yup|joi)\b/i.test(`${module} ${end.getText()}`))) return true;
    if (name === 'object' && CLOSED_BY_DEFAULT.test(module)) return true;
    const inner = ts.isPropertyAccessExpression(expression) ? [expression.expression] : [];
    return [...inner, ...end.arguments].some((each) => isClosed(code, each, depth + 1));
  });
}

function hasClosingOption(code: Code, options: ts.Node): boolean {
  const has = (name: string, value: string): boolean =>
    propertiesOf(code, options, name).some((each) => each.getText() === value);
  return has('additionalProperties', 'false') || has('forbidNonWhitelisted', 'true');
}

/** A pipe counts on the method, on its class, and on a microservice as a whole. */
function findStrictPipe(code: Code, fn: FunctionNode): ts.Node | undefined {
  const owner = ts.findAncestor(fn, ts.isClassDeclaration);
  const decorators = [fn, ...fn.parameters, ...(owner === undefined ? [] : [owner])].flatMap((each) =>
    ts.canHaveDecorators(each) ? (ts.getDecorators(each) ?? []) : [],
  );
  const global = findInSources(
    code,
    [/\buseGlobalPipes\(/, /createMicroservice|inheritAppConfig/],
    ts.isCallExpression,
  );
  const isStrict = (pipe: ts.Node): boolean =>
    ts.isNewExpression(pipe) && pipe.arguments?.some((each) => hasClosingOption(code, each)) === true;
  return [...decorators.flatMap(callsIn), ...global.filter((call) => methodOf(call) === 'useGlobalPipes')].find(
    (call) => call.arguments.some((each) => endsOf(code, each).some(isStrict)),
  );
}
