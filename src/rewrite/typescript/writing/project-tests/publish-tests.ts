/**
 * Finds the project's tests that assert a handler's publish, so that a rewrite can list those that it may break:
 *
 *     expect(bus.publish).toHaveBeenCalledWith('placed', { id });
 *
 * At dual-publish such a test fails if the message gains an `eventId`, and at outbox-only because the publish is gone.
 * Tests are matched by their text: the names of the handler, of its events and of the methods that lead to the broker.
 */
import { findEventName } from '../../../../core/finding.js';
import { note, type Note } from '../../../../core/note.js';
import type { NewFile } from '../../../../core/outcome.js';
import { ts } from '../../../../core/typescript.js';
import { findCall, lineOf, walk } from '../../../../editing/ast.js';
import { isTestFile, projectOf } from '../../../../editing/project.js';
import { findPackageName } from '../../../../outbox-code/node/package-name.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';

const ASSERTION = /^(?:await\s+)?(?:expect|verify|(?:\w+\.)?assert)\b|\.should\b/;
/** Assertions that something was not called. They still hold without the publish. */
const NEGATION = /\.not\.|\bnotCalled\b|CalledTimes\(0\)|\.never\(/;

/** How a test can refer to a handler and its publishes. */
interface Clues {
  /** Matches a call of the handler. */
  readonly call: RegExp;
  /** The methods on the way to the broker, in lower case: mocks are named after them. */
  readonly methods: readonly string[];
  readonly events: readonly string[];
}

/**
 * Names the tests that assert a handler's legacy publish. If there are any, generates the function that they need
 * instead.
 */
export function helpWithTests(
  findings: HandlerFindings,
  context: CodemodContext,
): { readonly followUps: readonly Note[]; readonly newFiles: readonly NewFile[] } {
  const { workspace, service } = context;
  const [{ handler }] = findings;
  const places = findAssertions(findings, context).map(placeOf);
  if (places.length === 0) return { followUps: [], newFiles: [] };
  const advice = `Check the stored event instead, with 'storedEvents' of '${findPackageName(workspace, service)}/stored-events'.`;
  return {
    followUps: [
      note(
        'task',
        `These tests assert the publish that '${handler.name}' no longer makes: ${places.join(', ')}. ${advice}`,
      ),
    ],
    newFiles: [],
  };
}

/** Names the tests that compare all arguments of a handler's publish, which now has an id. */
export function noteExactAssertions(findings: HandlerFindings, context: CodemodContext): readonly Note[] {
  const isExact = (node: ts.Node): boolean =>
    /called\w*With(?!Match)|(?:to|strict|deep\.?)Equal|\.eql\(/i.test(node.getText());
  const places = findAssertions(findings, context).filter(isExact).map(placeOf);
  if (places.length === 0) return [];
  return [
    note(
      'task',
      `These tests compare the arguments of the publish, which now has 'eventId' in its body and may have an id in its options: ${places.join(', ')}. Let them allow for that, unless they mock both the client and the database of a 'withOutbox'.`,
    ),
  ];
}

/** Returns how an import of a file ends: `/orders.service` for `src/orders.service.ts`. */
export function importedAs(file: string): string {
  return `/${file.replace(/^.*\/|(?:\/index)?\.\w+$/g, '')}`;
}

function findAssertions(findings: HandlerFindings, context: CodemodContext): readonly ts.Node[] {
  const clues = cluesOf(findings, context);
  const project = projectOf(context.workspace);
  const texts = [importedAs(findings[0].handler.file), ...clues.events];
  const files = new Set(texts.flatMap((text) => project.filesMentioning(text)));
  return [...files].filter(isTestFile).flatMap((file) => {
    const source = project.source(file);
    if (source === null) return [];
    return assertionsIn(source, clues);
  });
}

function placeOf(node: ts.Node): string {
  return `${node.getSourceFile().fileName}:${lineOf(node)}`;
}

function cluesOf(findings: HandlerFindings, { analysis }: CodemodContext): Clues {
  const name = findings[0].handler.name.split('.').at(-1) ?? '';
  const methods = findings
    .flatMap(({ publish }) => [...publish.path, publish])
    .flatMap(({ span }) => {
      const source = analysis.sourceFile(span.file);
      const callee = source === null ? undefined : findCall(source, span)?.expression;
      return /[\w$]+$/.exec(callee?.getText() ?? '')?.[0].toLowerCase() ?? [];
    });
  const events = findings.flatMap(({ publish }) => [findEventName(publish) ?? '', publish.destination ?? '']);
  return {
    call: new RegExp(String.raw`(?<![\w$])${RegExp.escape(name)}\(`),
    methods,
    events: events.filter((event) => event !== ''),
  };
}

function assertionsIn(source: ts.SourceFile, { call, methods, events }: Clues): readonly ts.Node[] {
  const found: ts.Node[] = [];
  walk(source, (node) => {
    if (!ts.isExpressionStatement(node)) return;
    const text = node.getText();
    if (!ASSERTION.test(text.split('=>')[0] ?? '')) return;
    if (NEGATION.test(text)) return;
    if (/^(?:describe|it|test)\b/.test(text)) return;
    const subject = text.split(/\)\s*\.(?:to|resolves|rejects)/)[0]?.toLowerCase() ?? '';
    const namesEvent = events.some((event) => [`'${event}'`, `"${event}"`].some((quoted) => text.includes(quoted)));
    const isAboutPublish = [...methods, 'publish', 'sent'].some((method) => subject.includes(method));
    const callsHandler = call.test(codeRunBefore(node));
    // A test through HTTP does not name the handler, so there the event has to be named.
    if ((callsHandler && (isAboutPublish || namesEvent)) || (isAboutPublish && namesEvent)) found.push(node);
  });
  return found;
}

/** Returns the text of the test around an assertion, and of the hooks that run before that test. */
function codeRunBefore(assertion: ts.Node): string {
  const isCallOf = (node: ts.Node, name: RegExp): boolean =>
    ts.isExpressionStatement(node) && name.test(node.getText());
  const test = ts.findAncestor(assertion, (node) => isCallOf(node, /^(?:it|test|specify)\b/));
  const parts = [test ?? assertion.parent];
  for (let node: ts.Node | undefined = test; node !== undefined; node = node.parent)
    if (ts.isBlock(node) || ts.isSourceFile(node))
      parts.push(...node.statements.filter((each) => isCallOf(each, /^before(?:Each|All)?\b/)));
  return parts.map((part) => part.getText()).join('\n');
}
