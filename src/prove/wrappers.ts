// Finds the project's own functions that lead to a `capture` or to a handler's write. A test that stubs one of them hides that.
import path from 'node:path';
import type { Analysis } from '../analysis/analysis.js';
import type { FunctionRef, ResolvedCall } from '../core/finding.js';
import type { Place } from '../core/place.js';
import { ts } from '../core/typescript.js';
import { callsIn, enclosingClass, findCall, unwrap } from '../editing/ast.js';
import { calledName, findMadeClients, isCapture, nodeOf, readConduct, type OtherEffect } from './effects.js';
import { toExcerpt, type Excerpt, type Sources } from './excerpt.js';
import type { Target } from './match.js';

/** What `packages/preload` reads of such a function. */
export interface Wrapper {
  /** As its callers spell it. */
  readonly name: string;
  readonly className: string | null;
  /** An absolute path. */
  readonly file: string;
  /** Names that its compiled text still has, by which it is told from a namesake. */
  readonly marks: readonly string[];
  /** If false, it only writes, and its stub is only reported. */
  readonly publishes: boolean;
  /** Null if nothing in it keeps it from running after its stub. */
  readonly effect: OtherEffect | null;
  readonly fields: Readonly<Record<string, 'client' | 'logger' | 'other'>>;
  /** The methods that it calls on fields, where the real method can take the place of the field. */
  readonly delegates: readonly (Pick<Wrapper, 'name' | 'className' | 'file'> & { readonly field: string })[];
  /** Its code that makes a client, if that is its only effect. With stand-ins for these, it can run. */
  readonly madeClients: readonly { readonly start: number; readonly text: string }[];
  /** The read-only fields of its class that are a literal. */
  readonly constants: Readonly<Record<string, string | number>>;
  readonly calls: readonly WrapperCall[];
  /** For a test that never loads its module. Null if it must not run. */
  readonly excerpt: Excerpt | null;
}

/** From the first line of a call to the start of its arguments. */
interface WrapperCall extends Place {
  readonly lastLine: number;
  readonly lastColumn: number;
}

interface Edge {
  readonly call: ResolvedCall;
  readonly callee: FunctionRef;
}

export function findWrappers(analysis: Analysis, handlers: readonly Target[], sources: Sources): readonly Wrapper[] {
  const { root, isOwnCode } = sources;
  const publishes = ({ call: { effects } }: Edge): boolean => effects.publish || effects.store;
  const writes = ({ call }: Edge): boolean =>
    call.effects.write && handlers.some(({ file }) => file === call.span.file);
  const edges = [...analysis.calls()]
    .flatMap((call) =>
      call.callee.kind === 'project' ? call.callee.functions.map((callee) => ({ call, callee })) : [],
    )
    .filter((edge) => (publishes(edge) || writes(edge)) && isOwnCode(edge.callee.file))
    .filter(({ callee }) => !callee.file.endsWith('.php'));
  const publishing = new Set(edges.map((edge) => nameOf(analysis, edge)));
  const keyOf = (edge: Edge): string => `${edge.callee.file} ${edge.callee.span.start} ${nameOf(analysis, edge)}`;
  return [...Map.groupBy(edges, keyOf).values()].flatMap((group): Wrapper[] => {
    const [first] = group;
    const fn = first === undefined ? null : nodeOf(analysis, first.callee);
    if (first === undefined || fn?.body === undefined) return [];
    // A compiler keeps the names of properties and of named imports.
    const marks = callsIn(fn.body)
      .filter(
        (call) => ts.isPropertyAccessExpression(call.expression) || publishing.has(calledName(call)) || isCapture(call),
      )
      .map(calledName)
      .filter((name) => name !== '');
    const conduct = readConduct(analysis, first.callee);
    const clients = conduct.effect === null ? [] : findMadeClients(fn);
    const { effect, fields, delegates } = clients.length === 0 ? conduct : readConduct(analysis, first.callee, clients);
    const wrapper = {
      name: nameOf(analysis, first),
      className: first.callee.className,
      file: path.resolve(root, first.callee.file),
      marks: [...new Set(marks)],
      publishes: group.some(publishes),
      effect: effect ?? conduct.effect,
      madeClients: effect === null ? clients.map((each) => ({ start: each.getStart(), text: each.getText() })) : [],
      delegates: delegates.map(({ field, name, callee: { className, file } }) => ({
        field,
        name,
        className,
        file: path.resolve(root, file),
      })),
      fields: Object.fromEntries(fields),
      constants: Object.fromEntries(enclosingClass(fn)?.members.flatMap(readConstant) ?? []),
      calls: group.flatMap((edge) => locateCall(analysis, edge, root)),
      excerpt: group.some(publishes) && conduct.effect === null ? toExcerpt(sources, first.callee.file, fn) : null,
    };
    return wrapper.name === '' || marks.length === 0 ? [] : [wrapper];
  });
}

function readConstant(member: ts.ClassElement): readonly [string, string | number][] {
  if (!ts.isPropertyDeclaration(member) || member.initializer === undefined) return [];
  if ((ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Readonly) === 0) return [];
  const [name, value] = [member.name.getText(), unwrap(member.initializer)];
  return ts.isStringLiteralLike(value)
    ? [[name, value.text]]
    : ts.isNumericLiteral(value)
      ? [[name, Number(value.text)]]
      : [];
}

function callOf(analysis: Analysis, { call: { span } }: Edge): ts.CallExpression | null {
  const source = analysis.sourceFile(span.file);
  return source === null ? null : findCall(source, span);
}

function nameOf(analysis: Analysis, edge: Edge): string {
  const call = callOf(analysis, edge);
  return call === null ? '' : calledName(call);
}

function locateCall(analysis: Analysis, edge: Edge, root: string): readonly WrapperCall[] {
  const call = callOf(analysis, edge);
  if (call === null) return [];
  const source = call.getSourceFile();
  const [start, end] = [call.getStart(), call.arguments.pos].map((at) => source.getLineAndCharacterOfPosition(at));
  if (start === undefined || end === undefined) return [];
  const file = path.resolve(root, edge.call.span.file);
  return [{ file, line: start.line + 1, lastLine: end.line + 1, lastColumn: end.character }];
}
