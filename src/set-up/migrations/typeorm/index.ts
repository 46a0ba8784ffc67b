import { orms } from '../../../adapters/orms.js';
import { adapt } from '../../../outbox-code/node/place.js';
import { codeStyleOf } from '../../../outbox-code/node/code-style.js';
import { isInFolder, joinPath } from '../../../workspace/paths.js';
import { detectMigrationDirectory } from '../../../workspace/storage.js';
import { findTsconfig } from '../../../workspace/tsconfig.js';
import { addToModel, toNewChanges } from '../add-column.js';
import { foundIn } from '../script.js';
import type { MigrationSource, MigrationTool } from '../tool.js';
import { entityName } from '../entity-name.js';
import { connectionFollowUps, isLoadedForOtherDatabase } from './data-source.js';
import { entityText } from './entity.js';
import { migrationText } from './script.js';
import { migrationFileName, migrationStyleOf } from './style.js';
import { isBefore03 } from './version.js';

const isOne = ({ file, text }: MigrationSource): boolean => /\.[cm]?[jt]s$/.test(file) && /\bup\s*\(/.test(text);

/** TypeORM: a class per migration, ordered by the time in its name, and an entity that its diff compares the table with. */
export const typeormTool: MigrationTool = {
  id: 'typeorm',
  title: 'TypeORM',
  databases: ['postgresql', 'mysql', 'mariadb', 'sqlite'],
  options: { 'partial-index': true, concurrently: true, upgrade: true },
  outsideTransaction:
    "Run it with 'typeorm migration:run --transaction each': where all new migrations are one transaction, TypeORM refuses one that needs none. Its way back is 'typeorm migration:revert --transaction none'.",
  runWith: "'typeorm migration:run' and your data source",
  usual: ({ root }) => joinPath(root, 'src/migrations'),
  find(project) {
    const { workspace, root, dependencies } = project;
    if (!orms.typeorm.packages.some((name) => dependencies.has(name))) return null;
    return foundIn(project, detectMigrationDirectory(workspace, root).value, isOne, 'src/migrations');
  },
  write(migration, { directory, files }, { workspace, root, isTypeScript, isEsm }) {
    const { quotes, importExtension } = codeStyleOf(workspace, { root });
    const style = migrationStyleOf(files.filter(isOne), {
      quotes,
      keepsImports:
        importExtension === '.ts' || findTsconfig(workspace, root)?.options['verbatimModuleSyntax'] === true,
      isTypeScript,
      isEsm,
    });
    // After every existing one, also after one from the future: a later run must not find it out of order.
    const time = Math.max(migration.now, style.latest + 1);
    return [
      {
        file: joinPath(directory, migrationFileName(migration.title, time, style)),
        content: migrationText({ ...migration, now: time }, style),
      },
    ];
  },
  model({ table }, _, project) {
    const { workspace, root, outbox, isTypeScript, isEsm } = project;
    const [className, name] = [entityName(table), `${table.spec.role}-message.entity`];
    const file = joinPath(outbox, `${name}${isTypeScript ? '.ts' : '.js'}`);
    const followUps = connectionFollowUps(workspace, root, { className, file });
    // TypeORM leaves a table alone that has no entity.
    if (isLoadedForOtherDatabase(workspace, root, { file, dialect: table.options.dialect }))
      return { refusals: [], changes: [], followUps: followUps.filter(({ code }) => code === 'register-migration') };
    const entity = adapt(
      entityText(table, { language: isTypeScript ? 'ts' : isEsm ? 'esm' : 'cjs', namesKeys: !isBefore03(project) }),
      codeStyleOf(workspace, { root }),
    );
    return {
      refusals: [],
      changes: [{ file, before: null, after: entity }],
      followUps,
    };
  },
  addColumn(migration, found, project) {
    const { workspace, root } = project;
    const entities = workspace
      .files()
      .filter((file) => isInFolder(file, root) && /\.[cm]?[jt]s$/.test(file))
      .map((file) => ({ file, text: workspace.read(file) ?? '' }))
      .filter(({ text }) => /@Entity\(|\bnew EntitySchema\b/.test(text));
    const model = addToModel(migration, entities, ({ text }) =>
      adapt(
        entityText(migration.table, { language: text.includes('@Entity(') ? 'ts' : 'esm', namesKeys: false }),
        codeStyleOf(workspace, { root }),
      ),
    );
    return { ...model, changes: [...toNewChanges(typeormTool.write(migration, found, project)), ...model.changes] };
  },
};
