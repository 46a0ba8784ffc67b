import { ts } from '../../core/typescript.js';
import { applyTextEdits, type TextEdit } from './javascript/edits.js';
import { assignProperties } from './javascript/strip-types.js';

/** Turns `constructor(private readonly a: A)` into a field and an assignment, because Node's type stripping rejects it. */
export function withoutParameterProperties(text: string): string {
  if (!text.includes('constructor(')) return text;
  const source = ts.createSourceFile('template.ts', text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS);
  const edits: TextEdit[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isConstructorDeclaration(node)) edits.push(...declareFields(node), ...assignProperties(node));
    ts.forEachChild(node, visit);
  };
  visit(source);
  return applyTextEdits(text, edits);
}

function declareFields(node: ts.ConstructorDeclaration): readonly TextEdit[] {
  const properties = node.parameters.filter((each) => ts.isParameterPropertyDeclaration(each, node));
  if (properties.length === 0) return [];
  const start = node.getStart(undefined, true);
  const indent = ' '.repeat(node.getSourceFile().getLineAndCharacterOfPosition(start).character);
  const fields = properties.map((each) => `${fieldOf(each)}\n`).join(indent);
  const removals = properties.map((each) => ({
    start: (ts.getModifiers(each)?.[0] ?? each.name).getStart(),
    end: each.name.getStart(),
    text: '',
  }));
  return [{ start, end: start, text: `${fields}\n${indent}` }, ...removals];
}

/** Without an annotation, the compiler infers the field's type from the assignment in the constructor. */
function fieldOf(parameter: ts.ParameterDeclaration): string {
  const { name, type, questionToken } = parameter;
  const head = [...(ts.getModifiers(parameter) ?? []), name].map((each) => each.getText()).join(' ');
  if (type === undefined) return `${head};`;
  if (questionToken === undefined) return `${head}: ${type.getText()};`;
  return `${head}: ${ts.isFunctionTypeNode(type) ? `(${type.getText()})` : type.getText()} | undefined;`;
}
