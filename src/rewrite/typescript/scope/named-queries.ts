/**
 * Corrects the trace for Prisma batches whose queries are kept in variables:
 *
 *   const create = prisma.order.create({ data });
 *   await prisma.$transaction([create, update]);
 *
 * The tracer lists `create` where it is built. Prisma's queries are lazy, though, so it runs inside the transaction.
 */
import { ts } from '../../../core/typescript.js';
import { isInside, unwrap } from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { isQuery, nodeIn, type QueryStep, type TraceStep } from '../reading/code/steps.js';

/** Returns the steps with each such query moved into its transaction. */
export function withNamedQueriesInPlace(steps: readonly TraceStep[]): readonly TraceStep[] {
  const moved = new Set<TraceStep>();
  const inPlace = steps.flatMap((step, index) => {
    if (!isQuery(step) || step.orm.hasBatches !== true || step.action !== 'transaction') return step;
    const earlier = steps.slice(0, index).filter(isQuery);
    const named = listNames(step.node).flatMap((name) => {
      const sources = findQuerySources(name, step);
      const queries = earlier.filter((query) => isMadeIn(query, sources, step));
      for (const query of queries) moved.add(query);
      return queries.map((query): QueryStep => ({ ...query, frame: step.frame, node: name, madeAt: query.node }));
    });
    return [step, ...named];
  });
  return inPlace.filter((step) => !moved.has(step));
}

/** Returns the variables that hold a batch's queries, or its whole list. */
function listNames(call: ts.Node): readonly ts.Identifier[] {
  if (!ts.isCallExpression(call)) return [];
  const [first] = call.arguments.map(unwrap);
  if (first === undefined) return [];
  const elements = ts.isArrayLiteralExpression(first) ? [...first.elements] : [first];
  return elements.map((each) => unwrap(ts.isSpreadElement(each) ? each.expression : each)).filter(ts.isIdentifier);
}

/** Returns the code that gives a variable its queries: its initializer, and the arguments of `push`. */
function findQuerySources(name: ts.Identifier, { frame }: QueryStep): readonly ts.Node[] {
  const declaration = findVariable(name, name.text);
  if (declaration === null || !ts.isVariableDeclaration(declaration)) return [];
  const pushed = identifiersIn(frame.fn)
    .filter((each) => each.text === name.text && each.parent.getText() === `${name.text}.push`)
    .flatMap(({ parent: { parent: call } }) => (ts.isCallExpression(call) ? [...call.arguments] : []));
  return [declaration.initializer ?? [], pushed].flat().filter((source) => !/\bawait\b/.test(source.getText()));
}

function isMadeIn(query: QueryStep, sources: readonly ts.Node[], { frame }: QueryStep): boolean {
  const nodes = [nodeIn(query, frame) ?? [], query.node].flat();
  return nodes.some((node) =>
    sources.some((source) => source.getSourceFile() === node.getSourceFile() && isInside(node, source)),
  );
}
