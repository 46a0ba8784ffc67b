// Draws a terminal's screens as an animated SVG. It uses CSS only, because GitHub runs no scripts in an image.
const CELL = { width: 7.8, height: 17 };
const MARGIN = 14;
const COLOURS = ['#8b949e', '#ff7b72', '#56d364', '#e3b341', '#79c0ff', '#d2a8ff', '#56d4dd', '#e6edf3'];

/**
 * @param {import('@xterm/headless').Terminal} terminal
 * @param {number} top The first line, counted from the start of the output.
 * @returns {string[]} The markup of each line.
 */
export function drawScreen(terminal, top) {
  return Array.from({ length: terminal.rows }, (_, row) => drawLine(terminal.buffer.active.getLine(top + row)));
}

/** @param {import('@xterm/headless').IBufferLine} line */
function drawLine(line) {
  const runs = [];
  for (let column = 0; column < line.length; column += 1) {
    const cell = line.getCell(column);
    const colour = cell.isFgPalette() ? cell.getFgColor() % 8 : cell.isDim() ? 0 : 7;
    const style = `c${colour}${cell.isBold() ? ' b' : ''}`;
    if (runs.at(-1)?.style !== style) runs.push({ style, column, text: '' });
    runs.at(-1).text += (cell.getChars() || ' ').replace(/[&<>]/, (character) => `&#${character.charCodeAt(0)};`);
  }
  return runs
    .filter(({ text }) => text.trim() !== '')
    .map(({ style, column, text }) => `<tspan x="${Math.round(MARGIN + column * CELL.width)}" class="${style}">${text.trimEnd()}</tspan>`)
    .join('');
}

/**
 * Stacks the frames, and moves the stack up by one frame at a time.
 * @param {{ lines: string[], seconds: number }[]} frames
 * @param {{ cols: number, rows: number }} size
 */
export function animate(frames, { cols, rows }) {
  const width = Math.round(cols * CELL.width + 2 * MARGIN);
  const height = rows * CELL.height + 2 * MARGIN;
  const startOf = (index) => frames.slice(0, index).reduce((sum, { seconds }) => sum + seconds, 0);
  const total = startOf(frames.length);
  const steps = frames.map((_, index) => `${((100 * startOf(index)) / total).toFixed(1)}%{transform:translateY(${-index * height}px)}`);
  const texts = frames.flatMap(({ lines }, index) =>
    lines.flatMap((line, row) => (line === '' ? [] : `<text y="${index * height + MARGIN + (row + 1) * CELL.height - 4}">${line}</text>`)),
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" xml:space="preserve">
<title>The outboxify wizard sets up a project and rewrites a handler</title>
<style>
text{font:13px Menlo,"DejaVu Sans Mono","Liberation Mono",Consolas,monospace;white-space:pre}
.b{font-weight:bold}${COLOURS.map((colour, index) => `.c${index}{fill:${colour}}`).join('')}
g{animation:play ${total.toFixed(1)}s step-end infinite}
@keyframes play{${steps.join('')}}
@media (prefers-reduced-motion:reduce){g{animation:none}}
</style>
<rect width="${width}" height="${height}" rx="6" fill="#0d1117"/>
<g>
${texts.join('\n')}
</g>
</svg>
`;
}
