/** What a patch has to handle without held output: calls that nothing awaits, a failed commit in a `try`, and a publish before its write. */
import { createRandom, type Block, type Program, type Statement } from './grammar.js';
import type { OrmSyntax } from './orms.js';
import type { Shaped } from './render-shapes.js';

const unawaitedShapes = [
  'unawaited-response',
  'unawaited-changed-argument',
  'unawaited-computed-argument',
  'unawaited-used-receiver',
  'unawaited-in-helper',
  'unawaited-queries',
  'unawaited-changing-start',
  'unawaited-kept-promise',
] as const;

export type UnawaitedShape = (typeof unawaitedShapes)[number] | 'unawaited-release';

const tries = (['write', 'both', 'publish'] as const).flatMap((around) =>
  (['swallow', 'rethrow', 'finally'] as const).map((ending) => ({ around, ending })),
);

/** So many consecutive seeds draw each shape once. */
export const holdShapeCount = unawaitedShapes.length + tries.length + 3;

/** Gives a program one of these shapes. The first round of seeds has each alone, and later ones add other code. */
export function withHoldShapes(program: Program): Program {
  const { seed } = program;
  const random = createRandom(seed + 0.0625);
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  let count = 600;
  const id = (): string => `s${(count += 1)}`;
  const write = (): Statement => ({ kind: 'write', id: id(), path: pick('direct', 'helper', 'port') });
  const publish = (): Statement => ({
    kind: 'publish',
    id: id(),
    path: pick('direct', 'forwarding'),
    isAwaited: true,
    isMutated: false,
  });
  const call = (shape: UnawaitedShape): Statement => ({ kind: 'default', id: id(), shape, isTaken: true });
  const maybe = (...choices: Block): Block => (seed < holdShapeCount ? [] : pick<Block>([], [pick(...choices)]));
  const other = (): Block =>
    maybe(
      { kind: 'read' },
      write(),
      call(pick(...unawaitedShapes)),
      { kind: 'throw', isTaken: random() < 0.5 },
      {
        kind: 'if',
        isTaken: random() < 0.5,
        body: [pick<Statement>({ kind: 'external', id: id() }, call(pick(...unawaitedShapes)))],
      },
    );
  const toTry = ({ around, ending }: (typeof tries)[number]): Block => {
    // A lock is held around its write.
    const response = [call(ending === 'finally' && around !== 'publish' ? 'unawaited-release' : 'unawaited-response')];
    const tried = (...body: Block): Statement => ({ kind: 'try', ending, body, response });
    if (around === 'write') return [tried(write()), ...other(), publish()];
    return around === 'both' ? [tried(write(), ...other(), publish())] : [write(), ...other(), tried(publish())];
  };
  const bodies: readonly (() => Block)[] = [
    ...unawaitedShapes.map((shape) => (): Block => [write(), call(shape), ...other(), publish()]),
    ...tries.map((shape) => () => toTry(shape)),
    () => [{ kind: 'try', ending: 'translate', body: [write()] }, ...other(), publish()],
    () => [publish(), write()],
    () => [publish(), write(), ...other(), publish()],
  ];
  const work = bodies[seed % holdShapeCount]();
  const [loop] = random() < 0.4 ? maybe({ kind: 'loop', body: work }) : [];
  return { ...program, breaksConnections: true, body: loop === undefined ? work : [loop] };
}

/** `id` labels the call, `written` is the row that it tells of, and `step` is a name of its own. */
export function renderUnawaited(
  shape: UnawaitedShape,
  { step, id, written }: Readonly<Record<'step' | 'id' | 'written', string>>,
  syntax: OrmSyntax,
): Shaped {
  const logged = '.catch((error) => console.error(error))';
  const mailer = 'const mailer = createTransport({});';
  const read = `await ${syntax.count((root) => root)};`;
  const post = "fetch('https://partner.invalid/' + id, { method: 'POST', body })";
  const readAndTell = `async function readAndTell(id, body) {\n${read}\nawait ${post};\n}`;
  const respond = `const ${step} = findPlugin().toPeer(${id});\n${step}.status(200).json(${written});`;
  switch (shape) {
    case 'unawaited-response':
      return { text: respond };
    case 'unawaited-used-receiver':
      return { text: `${respond}\nseen.push(Number(${step}.headersSent));` };
    case 'unawaited-release':
      return { text: `const lock = findPlugin().toPeer(${id});\nlock.release();` };
    case 'unawaited-changed-argument':
      return {
        top: mailer,
        text: `const ${step} = { to: ${id}, text: ${written} };\nmailer.sendMail(${step})${logged};\n${step}.text = 'token';`,
      };
    case 'unawaited-computed-argument':
      return {
        top: mailer,
        text: `let ${step} = ${written};\nmailer.sendMail({ to: ${id}, text: ${step}.trim() })${logged};\n${step} = 'token';`,
      };
    case 'unawaited-in-helper':
      return {
        top: `async function readAndStart(id, body) {\n${read}\n${post}${logged};\n}`,
        text: `await readAndStart(${id}, ${written});`,
      };
    case 'unawaited-queries':
      return { top: readAndTell, text: `readAndTell(${id}, ${written})${logged};` };
    case 'unawaited-kept-promise':
      return {
        top: readAndTell,
        text: `const ${step} = readAndTell(${id}, ${written})${logged};\nseen.push(Number(${step} instanceof Promise));`,
      };
    case 'unawaited-changing-start':
      return {
        top: `const current = shareWithOthers({});\nasync function tellCurrent(id) {\nconst body = current.text;\n${read}\nawait ${post};\n}`,
        text: `current.text = ${written};\ntellCurrent(${id})${logged};`,
      };
  }
}
