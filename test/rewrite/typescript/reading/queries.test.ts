import { expect, it } from 'vitest';
import { findModelOfHook, nameOfModel } from '../../../../src/rewrite/typescript/reading/queries/model-definitions.js';
import { findReach } from '../../../../src/rewrite/typescript/reading/queries/model-reach.js';
import { isQuery } from '../../../../src/rewrite/typescript/reading/code/steps.js';
import { listHooks } from '../../../../src/rewrite/typescript/rules/hooks.js';
import { traceEach } from './trace-kit.js';

const sequelize = `import { AfterFind, BelongsTo, HasMany, Model, Table } from 'sequelize-typescript';
@Table class Photo extends Model { @AfterFind static measure() {} }
@Table class Portrait extends Photo {}
@Table class Album extends Model { @HasMany(() => Photo) pages: Photo[]; }
@Table class Shelf extends Model { @HasMany(() => Album) albums: Album[]; }
@Table class Berth extends Model {}
@Table class Boat extends Model { @BelongsTo(() => Berth) berth: Berth; }
@Table class Crate extends Model { @HasMany(() => registry.content) content; }
const Alias = Photo;
const withPages = { association: 'pages', separate: true };`;

const typeorm = `import { AfterLoad, DataSource, Entity, ManyToOne } from 'typeorm';
@Entity() class Photo { @AfterLoad() sign() {} }
@Entity() class Album { @ManyToOne(() => Photo, { eager: true, cascade: true }) cover: Photo; }
@Entity() class Berth {}
@Entity() class Boat { @ManyToOne(() => Berth) berth: Berth; }
const db = new DataSource({ type: 'postgres' });`;

it.each([
  [
    'sequelize',
    sequelize,
    {
      'Alias.findAll()': 'own',
      'Portrait.findAll()': 'own',
      'Album.findAll()': 'none',
      'Album.findAll(given)': 'possible',
      'Album.findAll({ include: [Alias] })': 'possible',
      "Album.create(given, { include: 'pages' })": 'possible',
      'Shelf.findAll({ include: [{ model: Album }] })': 'none',
      "Shelf.findAll({ include: [{ model: Album, include: ['pages'] }] })": 'possible',
      'Shelf.findAll({ include: { all: true, nested: true } })': 'possible',
      "Boat.findAll({ include: ['berth'] })": 'none',
      'Boat.destroy(given)': 'none',
      "Crate.findAll({ include: ['content'] })": 'possible',
      '(given ? Boat : Album).findAll()': 'none',
      '(given ? Boat : given.model).findAll()': 'unknown',
    },
  ],
  [
    'typeorm',
    typeorm,
    {
      'db.getRepository(Photo).find()': 'own',
      'db.getRepository(Album).find()': 'possible',
      'db.getRepository(Album).save(given)': 'possible',
      "db.getRepository(Boat).find({ relations: ['berth'] })": 'none',
      'db.getRepository(given).find()': 'unknown',
    },
  ],
])("finds the queries that reach a hook's model on %s", (orm, head, expected) => {
  const { code, traces } = traceEach(
    [orm, 'sequelize-typescript'].filter((name) => name.startsWith(orm)),
    head,
    Object.keys(expected),
  );
  const photo = findModelOfHook(code, listHooks(code, /^After(?:Find|Load)$/)[0]);
  const found = traces.map(([call, steps]) => [call, findReach(code, steps.find(isQuery), photo)]);
  expect(Object.fromEntries(found)).toEqual(expected);
});

it('finds the model of a hook, unless it may have several', () => {
  const head = `import { Model, Sequelize } from 'sequelize';
const db = new Sequelize('');
const Boat = db.define('boat', {}, { hooks: { afterFind() {} } });
Boat.addHook('afterFind', () => {});
class Berth extends Model {}
Berth.init({}, { hooks: { afterFind: () => {} } });
db.addHook('afterFind', () => {});
for (const model of [Boat, Berth]) model.afterFind(() => {});
const shared = { hooks: { afterFind() {} } };`;
  const { code } = traceEach(['sequelize'], head, []);
  const models = listHooks(code, /^afterFind$/).map((hook) => findModelOfHook(code, hook));
  expect(models.map((model) => model && nameOfModel(model))).toEqual(['boat', 'boat', 'Berth', null, null, null]);
});
