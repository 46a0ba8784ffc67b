import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

it('states a gap where a cursor makes the runtime commit the write', async () => {
  const cases = [
    ['await Loan.create({ id }); await Loan.find({ id }).lean();', 'gap'],
    ['const loan = await Loan.findById(id); await loan.save(); await Loan.find();', 'gap'],
    ['await Loan.create({ id }); await mongoose.model(process.env.MODEL).find();', 'conditional'],
    ['await Loan.create({ id }); await Book.aggregate([]);', 'gap'],
    ['await Loan.create({ id }); await Book.find();', 'all-writes'],
    ['const loan = new Loan({ id }); await loan.save(); await Book.find();', 'all-writes'],
    ['const loan = await Loan.findById(id); await loan.save(); await Book.find();', 'all-writes'],
    ['await Loan.find(); await Loan.create({ id }); await Loan.findOne({ id });', 'all-writes'],
  ];
  const head = `const mongoose = require('mongoose');
mongoose.connect('mongodb://localhost/library?replicaSet=rs');
const queue = new (require('bullmq').Queue)('loans');
const Loan = mongoose.model('Loan', new mongoose.Schema({}));
const Book = mongoose.model('Book', new mongoose.Schema({}));`;
  const handlers = cases.map(
    ([body], at) => `exports.lend${at} = async function lend${at}(id) {\n${body}\nawait queue.add('lent', { id });\n};`,
  );
  const manifest = JSON.stringify({ name: 'library', dependencies: { mongoose: '*', bullmq: '*' } });
  const library = await plannedProject(
    { 'package.json': manifest, 'src/loans.js': [head, ...handlers].join('\n') },
    [],
  );

  const { findings } = await library.run('scan');

  const protectionOf = (at) => findings.find(({ handler }) => handler.name === `lend${at}`).rewrite.protection;
  expect(cases.map(([body], at) => [body, protectionOf(at)])).toEqual(cases);
  expect(JSON.stringify(findings)).toContain('whose cursor runs outside the transaction');
});
