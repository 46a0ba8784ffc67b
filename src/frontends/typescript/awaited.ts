import { ts } from '../../core/typescript.js';
import { isHeard } from './heard.js';

/** Functions that wait for the promise or observable they are given. */
const WAITING = new Set(['lastValueFrom', 'firstValueFrom']);
const COMBINATORS = new Set(['all', 'allSettled', 'race', 'any', 'settle']);
/** Functions that make one observable of those they are given, which somebody has to subscribe to. */
const JOINS = new Set(['zip', 'forkJoin', 'combineLatest', 'merge', 'concat', 'race']);

/** How the code around a call waits for it. */
export interface Waiting {
  readonly awaited: boolean;
  /** It stands under an `await` or a `return`, or a variable that it is kept in does. */
  readonly waited: boolean;
  readonly discarded: boolean;
  /** Its result is that of the method or function it stands in. */
  readonly returned: boolean;
  /** Something is done with the result before it is dropped or returned. */
  readonly taken: boolean;
  /** What a variable is declared as that keeps the promise and is waited for later. */
  readonly kept: ts.Expression | null;
}

/** Whether whoever runs the code around this call waits for it, and whether its result is dropped. Decided from syntax alone. */
export function waitingOf(call: ts.Expression): Waiting {
  const { awaited, discarded: isDropped, declaration, isWaited, from } = climb(call);
  const discarded = isDropped && !isHeard(call);
  const isKept = declaration !== undefined && isWaitedForLater(declaration);
  const returned = from !== undefined && (isResult(from) || isHandedOn(from));
  return {
    awaited,
    discarded,
    returned,
    taken: (discarded || returned) && !isAsGiven(call),
    waited: isWaited === true || isKept,
    kept: isKept ? (declaration.initializer ?? null) : null,
  };
}

/** `hands`: variables that were looked at before, one of which holds what the other gives. */
function climb(
  call: ts.Expression,
  hands = 0,
): { awaited: boolean; discarded: boolean; declaration?: ts.VariableDeclaration; isWaited?: boolean; from?: ts.Node } {
  let node: ts.Node = call;
  for (;;) {
    const parent: ts.Node = node.parent;
    if (ts.isAwaitExpression(parent) || ts.isYieldExpression(parent))
      return {
        awaited: true,
        discarded:
          ts.isExpressionStatement(parent.parent) || isSubscribedTo(parent.parent) || isNeverRead(parent.parent),
        isWaited: true,
        from: parent.parent,
      };
    if (ts.isReturnStatement(parent) || ts.isArrowFunction(parent))
      return { awaited: true, discarded: false, isWaited: true, from: parent };
    if (ts.isExpressionStatement(parent) || ts.isVoidExpression(parent)) return { awaited: false, discarded: true };
    if (ts.isVariableDeclaration(parent) && parent.initializer === node && ts.isIdentifier(parent.name))
      return {
        awaited: true,
        discarded: hands < MOST_HANDS && isOnlyWaitedFor(parent, parent.name.text, hands + 1),
        declaration: parent,
      };
    if (ts.isVariableDeclaration(parent) || ts.isPropertyDeclaration(parent))
      return { awaited: true, discarded: false };
    const next = passOn(node, parent);
    if (next === null) return { awaited: true, discarded: false };
    node = next;
  }
}

/** Whether what is dropped or returned is just what the call gives, or what `pipe` or `zip` makes of that: nobody has subscribed to such an observable yet. */
function isAsGiven(node: ts.Node): boolean {
  const { parent } = node;
  const joined = joinedIn(node);
  if (joined !== null) return isAsGiven(joined);
  if (ts.isExpressionStatement(parent) || ts.isReturnStatement(parent) || ts.isArrowFunction(parent)) return true;
  if (ts.isPropertyAccessExpression(parent))
    return parent.name.text === 'pipe' && ts.isCallExpression(parent.parent) && isAsGiven(parent.parent);
  return (
    (ts.isParenthesizedExpression(parent) ||
      ts.isAsExpression(parent) ||
      ts.isNonNullExpression(parent) ||
      ts.isAwaitExpression(parent) ||
      ts.isVoidExpression(parent)) &&
    isAsGiven(parent)
  );
}

/** Whether a `return`, or the body of an arrow function, gives the result of something that has a name: no callback. */
function isResult(node: ts.Node): boolean {
  if (!ts.isReturnStatement(node) && !ts.isArrowFunction(node)) return false;
  const around = ts.findAncestor(node, ts.isFunctionLike);
  return (
    around !== undefined &&
    (ts.isMethodDeclaration(around) ||
      ts.isFunctionDeclaration(around) ||
      ts.isPropertyDeclaration(around.parent) ||
      ts.isVariableDeclaration(around.parent))
  );
}

/** Variables that one after another hold what a function gives in the end. */
const MOST_HANDS = 3;

/** Whether a variable only says what the function around it gives: `const reply = await request(…); check(reply); return reply.body;`. */
function isHandedOn(node: ts.Node, hands = 1): boolean {
  if (hands > MOST_HANDS || !ts.isVariableDeclaration(node) || !ts.isIdentifier(node.name)) return false;
  const roles = usesOf(node, node.name.text).map((use) => roleOf(use, hands));
  return roles.includes('result') && !roles.includes('other');
}

/** What becomes of a use of a variable: it is part of the result, or looked at by the way, in a log or a check. */
function roleOf(use: ts.Node, hands: number): 'result' | 'seen' | 'other' {
  for (let node = use; ; node = node.parent) {
    const { parent } = node;
    if (ts.isReturnStatement(parent)) return isResult(parent) ? 'result' : 'other';
    if (ts.isVariableDeclaration(parent)) return isHandedOn(parent, hands + 1) ? 'result' : 'other';
    if (ts.isExpressionStatement(parent)) return ts.isCallExpression(node) ? 'seen' : 'other';
    if (ts.isAwaitExpression(parent) || ts.isStatement(parent) || ts.isFunctionLike(parent)) return 'other';
  }
}

/** Blocks longer than this are not searched for the uses of a variable. In UTF-16 code units. */
const LONGEST_SEARCH = 20_000;

/** Whether all that happens to a variable is that somebody waits for it, and looks at nothing: `const reply = client.send(…); await lastValueFrom(reply);`. */
function isOnlyWaitedFor(declaration: ts.VariableDeclaration, name: string, hands = 0): boolean {
  const uses = usesOf(declaration, name);
  return (
    uses.length > 0 &&
    uses.every(
      (use) => !ts.isVariableDeclaration(use.parent) && !isCalled(use) && climb(use, hands).discarded && !isHeard(use),
    )
  );
}

/** Whether what an `await` gives is a stream, which it did not wait for, and of which nobody looks at what it gives: `const reply = await client.send(…); reply.subscribe();`. */
function isSubscribedTo(node: ts.Node): boolean {
  if (
    !ts.isVariableDeclaration(node) ||
    !ts.isIdentifier(node.name) ||
    !node.getSourceFile().text.includes('.subscribe(', node.end)
  )
    return false;
  const isOfStream = ({ parent }: ts.Identifier): boolean =>
    ts.isPropertyAccessExpression(parent) && /^(?:subscribe|pipe)$/.test(parent.name.text);
  return isOnlyWaitedFor(node, node.name.text) && usesOf(node, node.name.text).every(isOfStream);
}

/** Whether what an `await` gives is put into a variable that nothing in its function names: `const reply = await ask(…);`. */
function isNeverRead(node: ts.Node): boolean {
  if (!ts.isVariableDeclaration(node) || !ts.isIdentifier(node.name)) return false;
  const block = node.parent.parent.parent;
  return ts.isBlock(block) && isSearchable(block) && usesOf(node, node.name.text).length === 0;
}

function isCalled(use: ts.Identifier): boolean {
  return ts.isCallExpression(use.parent) && use.parent.expression === use;
}

/** `await saving`, `await Promise.all([saving, …])`, of a variable that holds what was not waited for where it is declared. */
function isWaitedForLater(declaration: ts.VariableDeclaration): boolean {
  if (!ts.isIdentifier(declaration.name)) return false;
  return usesOf(declaration, declaration.name.text).some((use) => {
    const { parent } = use;
    return (
      ts.isAwaitExpression(parent) ||
      (ts.isArrayLiteralExpression(parent) &&
        ts.isCallExpression(parent.parent) &&
        isCombinator(parent.parent.expression))
    );
  });
}

/** Where the block of a declaration names the variable; none when the block is too long to be searched. */
function usesOf(declaration: ts.VariableDeclaration, name: string): ts.Identifier[] {
  const block = declaration.parent.parent.parent;
  if (!isSearchable(block)) return [];
  const uses: ts.Identifier[] = [];
  const [text, spelled] = [block.getFullText(), declaration.name.getText()];
  // Nodes come in the order of the text: those that end before the name is next spelled are passed over.
  let next = -1;
  const visit = (node: ts.Node): void => {
    if (next < node.pos) {
      const offset = text.indexOf(spelled, node.pos - block.pos);
      next = offset < 0 ? block.end : block.pos + offset;
    }
    if (next >= node.end) return;
    if (ts.isIdentifier(node) && node.text === name && node !== declaration.name && !isPropertyName(node))
      uses.push(node);
    ts.forEachChild(node, visit);
  };
  visit(block);
  return uses;
}

function isSearchable(block: ts.Node): boolean {
  return block.getEnd() - block.getStart() <= LONGEST_SEARCH;
}

/** `now` in `const now = Date.now()` is not the variable. */
function isPropertyName(node: ts.Identifier): boolean {
  return ts.isPropertyAccessExpression(node.parent) && node.parent.name === node;
}

/** The expression whose waiting decides for `node`: a chain, a wrapper, a combinator; null when the result is used as a value. */
function passOn(node: ts.Node, parent: ts.Node): ts.Node | null {
  if (
    ts.isParenthesizedExpression(parent) ||
    ts.isAsExpression(parent) ||
    ts.isNonNullExpression(parent) ||
    ts.isConditionalExpression(parent)
  )
    return parent;
  if (ts.isBinaryExpression(parent) && parent.right === node && parent.operatorToken.kind !== ts.SyntaxKind.EqualsToken)
    return parent;
  if (
    ts.isPropertyAccessExpression(parent) &&
    ts.isCallExpression(parent.parent) &&
    parent.parent.expression === parent
  )
    return parent.parent;
  if (ts.isCallExpression(parent) && parent.expression === node) return parent; // a task that begins when it is called: `update(order)()`
  if (
    ts.isCallExpression(parent) &&
    parent.arguments.includes(node as ts.Expression) &&
    (isWaiting(parent.expression) || (parent.arguments[0] === node && isPipe(parent.expression)))
  )
    return parent;
  if (
    ts.isArrayLiteralExpression(parent) &&
    ts.isCallExpression(parent.parent) &&
    isCombinator(parent.parent.expression)
  )
    return parent.parent;
  return joinedIn(node);
}

/** The observable that one is made part of: `zip(client.send(…), other.send(…))`, `forkJoin([client.send(…)])`. */
function joinedIn(node: ts.Node): ts.Node | null {
  const given = ts.isArrayLiteralExpression(node.parent) ? node.parent : node;
  const { parent } = given;
  return ts.isCallExpression(parent) &&
    parent.expression !== given &&
    ts.isIdentifier(parent.expression) &&
    JOINS.has(parent.expression.text)
    ? parent
    : null;
}

function isWaiting(callee: ts.Expression): boolean {
  return (ts.isIdentifier(callee) && WAITING.has(callee.text)) || isCombinator(callee);
}

/** `pipe(save(order), TE.chain(tell))`: whoever waits for the whole waits for what it begins with. */
function isPipe(callee: ts.Expression): boolean {
  return ts.isIdentifier(callee) && callee.text === 'pipe';
}

function isCombinator(callee: ts.Expression): boolean {
  return (
    ts.isPropertyAccessExpression(callee) &&
    ts.isIdentifier(callee.expression) &&
    callee.expression.text === 'Promise' &&
    COMBINATORS.has(callee.name.text)
  );
}
