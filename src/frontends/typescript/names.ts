import { posix } from 'node:path';
import { ts } from '../../core/typescript.js';
import { EXPORTED } from '../../ir/facts.js';
import { propertyName } from './expressions.js';
import { exportTarget } from './modules.js';

const METHODS: ReadonlySet<string> = new Set(['get', 'post', 'put', 'patch', 'delete', 'del', 'all']);
/** Calls and lists that a handler may stand in, on its way to the router: `post('/orders', [check, caught(async (req, res) => …)])`. */
const MOST_AROUND = 3;

/** What people call a function: its own name, or, where the code around it has none either, what it is run for: `socket.on('move', async (move) => …)`. */
export function functionName(node: ts.FunctionLikeDeclaration): string | null {
  return ownName(node) ?? (isWithinNamed(node) ? null : textOfCall(withCasts(node)));
}

function isWithinNamed({ parent }: ts.Node): boolean {
  const around = ts.findAncestor(parent, ts.isFunctionLike);
  return (
    around !== undefined &&
    ((ts.isFunctionLike(around) && 'body' in around && ownName(around as ts.FunctionLikeDeclaration) !== null) ||
      isWithinNamed(around))
  );
}

/** An event, a job or a queue, and no pattern of time. */
function textOfCall(node: ts.Node): string | null {
  const { parent } = node;
  const [first] = (ts.isCallExpression(parent) || ts.isNewExpression(parent) ? parent.arguments : undefined) ?? [];
  return first !== undefined &&
    first !== node &&
    ts.isStringLiteralLike(first) &&
    /^[\w.:/-][\w .:/-]*$/.test(first.text) &&
    /[A-Za-z]/.test(first.text)
    ? first.text
    : null;
}

/** Its own name, that of the variable or property it is assigned to, the request that it answers, or the file that it is all of. */
function ownName(node: ts.FunctionLikeDeclaration): string | null {
  if (ts.isConstructorDeclaration(node)) return 'constructor';
  if (node.name !== undefined) return ts.isMethodDeclaration(node) ? nameInObject(node) : propertyName(node.name);
  const written = withCasts(node);
  const { parent } = written;
  if (ts.isVariableDeclaration(parent) && ts.isIdentifier(parent.name)) return parent.name.text;
  if ((ts.isPropertyAssignment(parent) || ts.isPropertyDeclaration(parent)) && parent.initializer === written)
    return routeOfObject(parent) ?? nameInObject(parent);
  if (ts.isFunctionDeclaration(node)) return fileName(node);
  return nameAssigned(written) ?? routeOfCall(written) ?? nameOfMade(written);
}

/** `place` of `exports.place = …`; what a file exports as a whole is called like the file. */
function nameAssigned(node: ts.Node): string | null {
  const { parent } = node;
  const assigned =
    ts.isBinaryExpression(parent) && parent.right === node && ts.isPropertyAccessExpression(parent.left)
      ? parent.left
      : null;
  return ts.isExportAssignment(parent) || (assigned !== null && exportTarget(assigned) === EXPORTED)
    ? fileName(node)
    : (assigned?.name.text ?? null);
}

/** `place.handler` of `{ place: { params, handler(context) { … } } }`, as there are many handlers; else the name itself. */
function nameInObject({
  name,
  parent,
}: ts.MethodDeclaration | ts.PropertyAssignment | ts.PropertyDeclaration): string | null {
  const own = propertyName(name);
  const around =
    own === 'handler' && ts.isObjectLiteralExpression(parent) && ts.isPropertyAssignment(parent.parent)
      ? propertyName(parent.parent.name)
      : null;
  return around === null ? own : `${around}.${own}`;
}

/** With the parentheses and types around it: `(async (req, res) => …) as Handler`. */
export function withCasts(node: ts.Node): ts.Node {
  const { parent } = node;
  return ts.isParenthesizedExpression(parent) || ts.isAsExpression(parent) || ts.isSatisfiesExpression(parent)
    ? withCasts(parent)
    : node;
}

/** `orders` of `routes/orders.js`, and of `orders/index.js`. */
function fileName(node: ts.Node): string {
  const file = node.getSourceFile().fileName;
  const name = posix.basename(file).replace(/\.[cm]?[jt]sx?$/, '');
  const folder = posix.basename(posix.dirname(file));
  return name === 'index' && /\w/.test(folder) ? folder : name;
}

/** `POST /orders` of `router.post('/orders', async (req, res) => …)`, and of `router.route('/orders').post(…)`. */
function routeOfCall(node: ts.Node): string | null {
  let given: ts.Node = node;
  for (let around = 0; around < MOST_AROUND; around += 1) {
    const { parent } = given;
    if (!ts.isCallExpression(parent) && !ts.isArrayLiteralExpression(parent)) return null;
    if (
      ts.isCallExpression(parent) &&
      ts.isPropertyAccessExpression(parent.expression) &&
      METHODS.has(parent.expression.name.text)
    ) {
      const path = pathOf(parent.arguments[0]) ?? pathBehind(parent.expression.expression);
      return path === null ? null : `${parent.expression.name.text.toUpperCase()} ${path}`;
    }
    given = parent;
  }
  return null;
}

/** At the top of a file, `place` of `{ place: procedure.input(order).mutation(async ({ input }) => …) }`, and of `const place = caught(async (req, res) => …)`; `Orders.place` of such a field. */
function nameOfMade(node: ts.Node): string | null {
  let made = node;
  while (isMadeWith(made.parent, made)) made = made.parent;
  const { parent } = made;
  if (made !== node && ts.isPropertyDeclaration(parent))
    return [parent.parent.name?.text, propertyName(parent.name)].filter(Boolean).join('.');
  if (made === node || ts.findAncestor(parent, ts.isFunctionLike) !== undefined) return null;
  if (!ts.isPropertyAssignment(parent) && !ts.isVariableDeclaration(parent)) return nameAssigned(made);
  return ts.isObjectBindingPattern(parent.name) || ts.isArrayBindingPattern(parent.name)
    ? null
    : propertyName(parent.name);
}

/** Whether an expression is what a call makes of a part of it, or of something made before: `caught(part)`, `part.meta(…)`. */
function isMadeWith(node: ts.Node, part: ts.Node): boolean {
  return (
    ts.isCallExpression(node) ||
    ts.isNewExpression(node) ||
    (ts.isPropertyAccessExpression(node) && node.expression === part && ts.isCallExpression(node.parent))
  );
}

function pathBehind(node: ts.Expression): string | null {
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return null;
  return node.expression.name.text === 'route'
    ? pathOf(node.arguments[0])
    : METHODS.has(node.expression.name.text)
      ? pathBehind(node.expression.expression)
      : null;
}

/** `POST /orders` of `{ method: 'POST', path: '/orders', handler: async (request, h) => … }`, also where the handler is among options. */
function routeOfObject({ name, parent }: ts.PropertyAssignment | ts.PropertyDeclaration): string | null {
  if (propertyName(name) !== 'handler' || !ts.isObjectLiteralExpression(parent)) return null;
  const around =
    ts.isPropertyAssignment(parent.parent) && ts.isObjectLiteralExpression(parent.parent.parent)
      ? [parent.parent.parent]
      : [];
  for (const route of [parent, ...around]) {
    const [method, at] = [valueIn(route, ['method']), pathOf(valueIn(route, ['path', 'url']))];
    if (method !== undefined && ts.isStringLiteralLike(method) && at !== null)
      return `${method.text.toUpperCase()} ${at}`;
  }
  return null;
}

function valueIn({ properties }: ts.ObjectLiteralExpression, names: readonly string[]): ts.Expression | undefined {
  return properties.find(
    (p): p is ts.PropertyAssignment => ts.isPropertyAssignment(p) && names.includes(propertyName(p.name) ?? ''),
  )?.initializer;
}

function pathOf(node: ts.Expression | undefined): string | null {
  if (node !== undefined && ts.isObjectLiteralExpression(node)) return pathOf(valueIn(node, ['path']));
  return node !== undefined && ts.isStringLiteralLike(node) && node.text.startsWith('/') ? node.text : null;
}
