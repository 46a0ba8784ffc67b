/**
 * Tells whether an expression stands for the holder of a function: the class, prototype, instance, object or module
 * through which callers look it up.
 */
import { ts } from '../../../core/typescript.js';
import { baseOf, decoratorNames, findPropertyValue, isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import { assignedTo } from '../../../editing/outline.js';
import { isRequire } from '../../../editing/requires.js';
import { findVariable } from '../../../editing/scope.js';
import type { Code } from '../reading/code/code.js';
import { isInSources } from '../reading/code/sources.js';
import { fileOf } from '../reading/code/steps.js';
import { iteratedBy } from '../reading/queries/models.js';
import { importOf } from '../reading/values/client-source.js';
import { bare, endsOf, packageExportOf } from '../reading/values/origins.js';

export type Match = 'yes' | 'no' | 'unknown';

const MAX_DEPTH = 8;

/** Returns the name under which a function is declared or assigned, or ''. */
export function readName(fn: FunctionNode): string {
  const { parent } = fn;
  const isAssigned = ts.isBinaryExpression(parent);
  const declared = ts.isFunctionExpression(fn) || ts.isArrowFunction(fn) ? parent : fn;
  const name = isAssigned ? parent.left : (ts.getNameOfDeclaration(declared as ts.Declaration) ?? fn.name);
  return /[\w$]*$/.exec(name?.getText() ?? '')?.[0] ?? '';
}

function combine(matches: readonly Match[]): Match {
  if (matches.includes('yes')) return 'yes';
  return matches.includes('unknown') ? 'unknown' : 'no';
}

function toMatch(isHolder: boolean): Match {
  return isHolder ? 'yes' : 'no';
}

export class Holder {
  private readonly owner: ts.ClassLikeDeclaration | undefined;
  private readonly values: readonly ts.Node[];

  /** `fn` is a function of the project, or else an expression for the holder itself, such as a model. */
  constructor(
    private readonly code: Code,
    private readonly fn: ts.Node,
  ) {
    const member = ts.isPropertyDeclaration(fn.parent) ? fn.parent : fn;
    this.owner = ts.isClassLike(member.parent) ? member.parent : undefined;
    this.values = isFunctionNode(fn) ? [] : endsOf(code, fn);
  }

  match(value: ts.Node, depth = 0): Match {
    if (depth > MAX_DEPTH) return 'unknown';
    const node = bare(value);
    const follow = (each: ts.Node): Match => this.match(each, depth + 1);
    if (this.values.includes(node)) return 'yes';
    if (/^(?:module\.)?exports$/.test(node.getText())) return this.matchModule(fileOf(node));
    if (ts.isPropertyAccessExpression(node) && /^(?:prototype|constructor|__proto__)$/.test(node.name.text))
      return follow(node.expression);
    if (ts.isCallExpression(node) && node.expression.getText().endsWith('.getPrototypeOf'))
      return combine(node.arguments.map(follow));
    if (ts.isArrayLiteralExpression(node)) return combine(node.elements.map(follow));
    if (ts.isNewExpression(node)) return follow(node.expression);
    if (ts.isClassLike(node)) return toMatch(this.isRelated(node));
    if (ts.isObjectLiteralExpression(node)) return toMatch(node.properties.some((each) => this.isFunction(each)));
    if (isFunctionNode(node)) return toMatch(this.isAssignedTo(node));
    if (ts.isLiteralExpression(node)) return 'no';
    if (node.kind === ts.SyntaxKind.ThisKeyword) {
      const around = ts.findAncestor(node, (each) => ts.isClassLike(each) || ts.isObjectLiteralExpression(each));
      return around === undefined ? 'unknown' : follow(around);
    }
    return this.matchReference(node, follow);
  }

  private matchReference(node: ts.Node, follow: (each: ts.Node) => Match): Match {
    const { code } = this;
    const module = this.findModule(node);
    const source = module === null ? null : code.project.source(module);
    const whole = source === null ? [] : assignedTo(source, 'module.exports');
    if (module !== null && combine([this.matchModule(module), ...whole.map(follow)]) === 'yes') return 'yes';
    const list = iteratedBy(node);
    if (list !== null) return follow(list);
    const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
    if (variable !== null && ts.isParameter(variable)) return this.matchParameter(variable, follow);
    const ends = endsOf(code, node).filter((end) => end !== node);
    if (ends.length > 0) return combine(ends.map(follow));
    let root = node;
    while (ts.isPropertyAccessExpression(root) || ts.isCallExpression(root)) root = root.expression;
    const isGlobal = ts.isIdentifier(root) && findVariable(root, root.text) === null && root.text !== 'Object';
    const isForeign = isGlobal || (ts.isExpression(root) && packageExportOf(code, root) !== null);
    return module !== null || (isForeign && !ts.isCallExpression(node)) ? 'no' : 'unknown';
  }

  private matchParameter(parameter: ts.ParameterDeclaration, follow: (each: ts.Node) => Match): Match {
    const { code, owner } = this;
    const { parent: fn, type } = parameter;
    if (owner?.name !== undefined && type?.getText() === owner.name.text) return 'yes';
    if (!isFunctionNode(fn)) return 'unknown';
    const given = code.callersOf(fn).flatMap((call) => call.arguments[fn.parameters.indexOf(parameter)] ?? []);
    const decorator = this.findDecoratorName(fn);
    if (decorator === null) return given.length === 0 ? 'unknown' : combine(given.map(follow));
    return toMatch(owner !== undefined && decoratorNames(owner).includes(decorator));
  }

  /** Returns the name of a function, or of the factory around it, if the service uses that as a decorator. */
  private findDecoratorName(fn: FunctionNode): string | null {
    const names = [fn, ts.findAncestor(fn.parent, isFunctionNode) ?? fn].map(readName);
    return names.find((name) => name !== '' && isInSources(this.code, `@${name}`)) ?? null;
  }

  /** Returns the file of the project that an expression stands for as a whole, or null. */
  private findModule(node: ts.Node): string | null {
    const { code } = this;
    if (isRequire(node)) return code.project.resolve(node.arguments[0]?.getText().slice(1, -1) ?? '', fileOf(node));
    const imported = ts.isIdentifier(node) ? importOf(code, node.getSourceFile(), node.text) : null;
    return imported !== null && 'file' in imported && imported.exported === '*' ? imported.file : null;
  }

  private matchModule(file: string): Match {
    return toMatch(isFunctionNode(this.fn) && file === fileOf(this.fn) && this.owner === undefined);
  }

  private isRelated(other: ts.ClassLikeDeclaration): boolean {
    const { owner } = this;
    return owner !== undefined && (this.listLineage(other).has(owner) || this.listLineage(owner).has(other));
  }

  private listLineage(start: ts.Node): ReadonlySet<ts.Node> {
    const classes = new Set([start]);
    for (const each of classes) {
      const base = baseOf(each);
      for (const end of base === undefined ? [] : endsOf(this.code, base)) classes.add(end);
    }
    return classes;
  }

  private isFunction(property: ts.ObjectLiteralElementLike): boolean {
    const value = findPropertyValue(property);
    return property === this.fn || (value !== null && endsOf(this.code, value).includes(this.fn));
  }

  /** True for `Shelf` if the function is assigned to `Shelf.prototype.put`. */
  private isAssignedTo(maker: FunctionNode): boolean {
    const { parent } = this.fn;
    return ts.isBinaryExpression(parent) && parent.left.getText().startsWith(`${readName(maker)}.`);
  }
}
