/**
 * Adds a constructor parameter that Nest injects, such as `private readonly dataSource: DataSource`, to a class that
 * has nothing to open a transaction with.
 */
import { ts } from '../../../../core/typescript.js';
import { baseOf, decoratorNames, lineOf, walk } from '../../../../editing/ast.js';
import type { EditSet } from '../../../../editing/edits.js';
import { isTestFile, projectOf } from '../../../../editing/project.js';
import { indentAt } from '../../../../editing/style.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { describe, fileOf } from '../../reading/code/steps.js';
import { appendTo, fieldsOf } from './members.js';

/** What opens the transaction. */
export interface Owner {
  /** Expression whose `transaction` is called. */
  readonly expression: string;
  /** What the user has to know, e.g. tests that construct the class by hand. */
  readonly followUps: readonly string[];
}

/** What a class is given through its constructor. */
interface InjectedMember {
  readonly name: string;
  readonly type: string;
  readonly imports: readonly { readonly name: string; readonly module: string }[];
}

/** Decorators of Nest on classes that its container makes. */
const INJECTABLE =
  /^(?:Injectable|Controller|(?:Command|Query|Events)Handler|Resolver|Processor|WebSocketGateway|Command)$/;

/** Adds a constructor parameter that Nest injects. Refuses where the class is made in another way. */
export function injectMember(
  edits: EditSet,
  owner: ts.ClassDeclaration,
  member: InjectedMember,
  context: CodemodContext,
): Owner {
  const file = fileOf(owner);
  const named = describe(owner.name ?? owner);
  guardDecorated(owner);
  if ([...fieldsOf(owner), ...owner.members].some(({ name }) => name?.getText() === member.name))
    refuse('no-data-source', `${named} has a member '${member.name}' that is no ${member.type}.`);
  const followUps = guardConstruction(owner, member, context);
  const constructor = owner.members.filter(ts.isConstructorDeclaration).at(-1);
  const injected = `private readonly ${member.name}: ${member.type}`;
  if (constructor?.parameters.some((each) => each.dotDotDotToken ?? each.questionToken ?? each.initializer))
    refuse(
      'not-injectable',
      `The constructor of ${named} has optional parameters, so no injected one can follow them.`,
    );
  if (constructor === undefined && baseOf(owner) !== undefined)
    refuse(
      'inherited-constructor',
      `${named} extends a class and has no constructor of its own. Give it one that takes a data source.`,
    );
  if (constructor === undefined) {
    const { text, style } = edits.open(file);
    const method = owner.members.find((each) => !ts.isPropertyDeclaration(each)) ?? owner;
    const start = ts.getLeadingCommentRanges(text, method.pos)?.[0]?.pos ?? method.getStart();
    edits.insert(
      file,
      start,
      `constructor(${injected}) {}${style.eol}${style.eol}${indentAt(text, method.getStart())}`,
    );
  } else appendTo(edits, file, constructor.parameters, injected);
  for (const { name, module } of member.imports) edits.need(file, name, module);
  return { expression: `this.${member.name}`, followUps };
}

/** Refuses a class that Nest's container does not create. */
export function guardDecorated(owner: ts.ClassDeclaration): void {
  if (decoratorNames(owner).some((name) => INJECTABLE.test(name))) return;
  refuse(
    'not-injectable',
    `${describe(owner.name ?? owner)} has no decorator by which Nest would inject a data source. Give it one through its constructor.`,
  );
}

/** Refuses if production code constructs or extends the class. Returns a note for each test that constructs it. */
function guardConstruction(
  owner: ts.ClassDeclaration,
  { type }: InjectedMember,
  context: CodemodContext,
): readonly string[] {
  const project = projectOf(context.workspace);
  const name = owner.name?.text ?? 'the class';
  const followUps: string[] = [];
  for (const file of project.filesMentioning(name)) {
    const source = project.source(file);
    // The same name may be another class, in another service.
    if (source === null || project.findType(file, name)?.file !== fileOf(owner)) continue;
    walk(source, (node) => {
      if (ts.isClassDeclaration(node) && baseOf(node)?.getText() === name)
        refuse(
          'inherited-constructor',
          `${describe(node.name ?? node)} extends '${name}' and would have to pass a data source to its constructor.`,
        );
      if (!ts.isNewExpression(node) || node.expression.getText() !== name) return;
      if (!isTestFile(file)) refuse('constructed-by-hand', `${describe(node)} would have to pass a data source.`);
      followUps.push(
        `${file}:${lineOf(node)} constructs '${name}': pass a ${type.replace(/<[^]*/, '')} as the last argument.`,
      );
    });
  }
  return followUps;
}
