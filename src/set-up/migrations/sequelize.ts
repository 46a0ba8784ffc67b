import { joinPath } from '../../workspace/paths.js';
import { nextName, toVariableName } from './names.js';
import { folderOf, foundScripts, scriptStyle, sqlLiteral } from './script.js';
import { readShape } from './sequelize-shape.js';
import { pathOf, settingOf, settingsIn } from './settings.js';
import { everyOption, type MigrationSource, type MigrationTool } from './tool.js';

const isOwn = (text: string): boolean => /\b(?:queryInterface|sequelize)\b/i.test(text);

/** A list gives the order of these, so their files need no number. */
const isListed = ({ file, text }: MigrationSource): boolean =>
  /(?<!\/index)\.[cm]?[jt]s$/.test(file) && /\bRunnableMigration<[^>]*>(?!\[)/.test(text) && isOwn(text);

/** Sequelize, run by sequelize-cli or Umzug. Neither opens a transaction. */
export const sequelizeTool: MigrationTool = {
  id: 'sequelize',
  title: 'Sequelize',
  databases: ['postgresql', 'mysql', 'mariadb', 'sqlite'],
  options: everyOption,
  runWith: "'sequelize-cli db:migrate' or your Umzug script",
  usual: ({ root }) => joinPath(root, 'migrations'),
  find(project) {
    if (!['sequelize', 'sequelize-typescript', '@nestjs/sequelize'].some((name) => project.dependencies.has(name)))
      return null;
    // db-migrate would run the new file from the same folder, and fail on it.
    if (project.dependencies.has('db-migrate') && !project.dependencies.has('sequelize-cli')) return null;
    const file = joinPath(project.root, '.sequelizerc');
    const [settings] = settingsIn({ file, text: project.workspace.read(file) ?? '' }, ['migrations-path']);
    const named =
      settings === undefined ? null : pathOf(settingOf(settings, 'migrations-path'), { file }, project.root);
    const found = foundScripts(project, named, isOwn);
    return named === null && found.files.length === 0 ? (folderOf(project, isListed) ?? found) : found;
  },
  write({ title, now, up, down, notes }, found, project) {
    const style = scriptStyle(found, project, '.js');
    const { end, indent, isTypeScript, isEsm, quote } = style;
    const { exports, hasName, isRunnable, argument } = readShape(found, project);
    const name = nextName(
      found.files,
      { title, now },
      { prefix: '', version: 'date', width: 0, separator: '-', words: 'kebab' },
    );
    const levels = exports === 'functions' ? 1 : 2;
    const outer = indent.repeat(levels);
    const parameter = isTypeScript && !isRunnable ? `${argument.pattern}: ${argument.type}` : argument.pattern;
    const method = (way: string, note: string, statements: readonly string[]): string[] => {
      const body = [
        `${outer}// ${note}`,
        ...statements.map(
          (each) => `${outer}await ${argument.connection}.query(${sqlLiteral(each, style, levels)})${end}`,
        ),
      ];
      if (exports !== 'functions') return [`${indent}async ${way}(${parameter}) {`, ...body, `${indent}},`];
      const target = isEsm ? `export const ${way}` : `exports.${way}`;
      return [`${target} = async (${parameter})${isTypeScript ? ': Promise<void>' : ''} => {`, ...body, `}${end}`];
    };
    const methods = [...method('up', notes.up, up), '', ...method('down', notes.down, down)];
    const imports = [
      `import type { ${argument.imported} } from ${quote('sequelize')}${end}`,
      ...(isRunnable ? [`import type { RunnableMigration } from ${quote('umzug')}${end}`] : []),
      '',
    ];
    const constant = `export const ${toVariableName(name)}${isRunnable ? `: RunnableMigration<${argument.imported}>` : ''} =`;
    const object = [
      `${exports === 'constant' ? constant : isEsm ? 'export default' : 'module.exports ='} {`,
      ...(hasName ? [`${indent}name: ${quote(name)},`, ''] : []),
      ...methods,
      `}${end}`,
    ];
    const lines = [...(isTypeScript ? imports : []), ...(exports === 'functions' ? methods : object), ''];
    return [{ file: joinPath(found.directory, `${name}${style.extension}`), content: lines.join('\n') }];
  },
};
