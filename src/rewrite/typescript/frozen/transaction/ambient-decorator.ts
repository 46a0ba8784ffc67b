/**
 * Reads and checks `@Transactional()`, which runs a function in an ambient transaction: one that is not passed as an
 * argument.
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf } from '../../../../editing/ast.js';
import { projectOf } from '../../../../editing/project.js';
import { refuse } from '../../../engine/refusal.js';
import { describe } from '../../reading/code/steps.js';
import type { Subject } from '../judge.js';

/** `@Transactional()` around a function, its own or that of its class. */
export interface AmbientDecorator {
  readonly decorator: ts.Decorator;
  /** `@nestjs-cls/transactional`, or a version of `typeorm-transactional`. */
  readonly library: string;
  readonly isOfClass: boolean;
}

/** Returns the `@Transactional()` of a function or of its class. Null if there is none, or it is of another library. */
export function ambientDecorator({ file, fn, context }: Subject): AmbientDecorator | null {
  const around = ts.isClassLike(fn.parent) ? decoratorsOf(fn.parent) : [];
  const decorator = [...decoratorsOf(fn), ...around].find((each) => /^@Transactional\b/.test(each.getText()));
  const library = projectOf(context.workspace).moduleOf(file, 'Transactional') ?? '';
  if (decorator === undefined || !/^(?:@nestjs-cls\/transactional$|typeorm-transactional)/.test(library)) return null;
  return { decorator, library, isOfClass: around.includes(decorator) };
}

/** Refuses options with which the decorator may open no transaction, or one on another connection. */
export function guardPlainOptions({ decorator }: AmbientDecorator): void {
  const given = ts.isCallExpression(decorator.expression) ? decorator.expression.arguments : [];
  const odd = given
    .flatMap((each): readonly ts.Node[] => (ts.isObjectLiteralExpression(each) ? each.properties : [each]))
    .find((each) => !/^(?:isolationLevel:|propagation: Propagation\.REQUIRE(?:D|S_NEW)$)/.test(each.getText()));
  if (odd !== undefined)
    refuse(
      odd.getText().startsWith('connectionName') ? 'several-data-sources' : 'transaction-shape',
      `${describe(odd)} leaves open whether, and where, '@Transactional()' opens a transaction. Use the default propagation and connection, or rewrite this by hand.`,
    );
}
