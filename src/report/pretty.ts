import { formatCause, type Cause } from '../core/causes.js';
import { busLabel, isForOutbox, type Finding, type Handler, type Write } from '../core/finding.js';
import { describeMessage, jobOf, labelMessage, queueOf } from '../core/jobs.js';
import { shellWord } from '../core/invocation.js';
import { listNotRead, notReadSentence } from '../core/not-read.js';
import type { Place, Span } from '../core/place.js';
import { canLoseEvent } from '../core/protection.js';
import type { ScanResult } from '../core/report.js';
import { byStake, describeStake } from '../core/stake.js';
import { handlerSubject, titleOf } from '../core/subject.js';
import { widthOf, wrap } from '../core/wrap.js';
import { byFile, count, countFigures, figuresSentence, statsSentence, totalsSentence } from './figures.js';
import { codeLine } from './excerpt.js';
import { outboxSentence } from './outboxes.js';
import { remarksOf } from './remarks.js';
import { cut, link, pad, printable, type TextStyle } from './text.js';
import { groupByCause } from './unresolved.js';
import { ONE_OFF_TITLE, splitOneOffs } from '../core/one-off.js';

export interface PrettyOptions {
  readonly style: TextStyle;
  /** Text of a source file, for the excerpts. */
  readonly read: (file: string) => string | null;
  /** Address of a line for terminals that have links; without it there are none. */
  readonly urlOf?: (place: Place) => string;
  /** Whether to name the command that rewrites a finding's handler. Missing: no command is named. */
  readonly hasCodemod?: (finding: Finding) => boolean;
  /** Why a rewritten handler can still lose a finding's event. */
  readonly causesOf?: ((finding: Finding) => readonly Cause[]) | undefined;
  /** What blocks most handlers of a service. */
  readonly obstacles?: readonly string[];
  /** The line that says what to do next. */
  readonly next?: string | null;
  /** Columns of the terminal. */
  readonly width?: number;
}

/** One row of an excerpt: a line of code and what happens at it. */
interface Row {
  readonly place: Place | null;
  readonly code: string;
  /** `crash`: what is lost here; `kept`: what is not, as the outbox has it. */
  readonly role: 'done' | 'crash' | 'kept';
  readonly text: string;
}

/** Columns that all findings of a report share. */
interface Layout extends PrettyOptions {
  readonly handlers: readonly Handler[];
  readonly codeWidth: number;
  readonly lineWidth: number;
}

/** What a person sees: handlers by what a loss costs, each with the lines that matter, then the numbers. */
export function renderPretty(result: ScanResult, options: PrettyOptions): string {
  const [served, oneOffs] = splitOneOffs(byStake(result.findings));
  const title = oneOffs.length === 0 ? '' : options.style.bold(ONE_OFF_TITLE);
  const obstacles = (options.obstacles ?? []).map((text) =>
    wrap(printable(text), options.width ?? Infinity).join('\n'),
  );
  return [
    ...obstacles,
    renderWitnesses(served, options),
    title,
    renderWitnesses(oneOffs, options),
    summary(result, options),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

/** Returns the findings by file, each with the lines that matter. */
export function renderWitnesses(findings: readonly Finding[], options: PrettyOptions): string {
  const rows = findings.flatMap((finding) => toRows(finding, options.read));
  const limit = Math.min(48, Math.max(30, Math.floor((options.width ?? 110) * 0.45)));
  const layout: Layout = {
    ...options,
    handlers: findings.map(({ handler }) => handler),
    codeWidth: Math.min(limit, Math.max(30, ...rows.map(({ code }) => [...code].length))),
    lineWidth: Math.max(3, ...rows.map(({ place }) => String(place?.line ?? '').length)),
  };
  return byFile(findings)
    .map(([file, ofFile]) => fileBlock(file, ofFile, layout))
    .join('\n\n');
}

function fileBlock(file: string, findings: readonly Finding[], layout: Layout): string {
  const [first] = findings;
  const title = layout.style.underline(printable(file));
  const linked = layout.urlOf && first ? link(title, layout.urlOf({ file, line: first.handler.line })) : title;
  const handlers = Map.groupBy(findings, ({ handler }) => `${handler.span.start} ${titleOf(handler)}`);
  return `${linked}\n${[...handlers.values()].map((own) => handlerBlock(own, layout)).join('\n\n')}`;
}

/** Names a handler once, above all of its findings, and its command once, below them. */
function handlerBlock(findings: readonly Finding[], layout: Layout): string {
  const groups = behindOneCall(findings);
  const commands = groups.map(([finding]) => rewriteCommand(finding, layout));
  const lines = groups.flatMap((group, at) => {
    const [finding] = group;
    const command = commands[at] ?? null;
    return [
      ...headLines(at === 0 ? printable(titleOf(finding.handler)) : '', finding, layout),
      ...bodyLines(group, layout),
      ...(layout.causesOf?.(finding) ?? [])
        .slice(0, 1)
        .flatMap((cause) => beside('    ', printable(formatCause(cause)), layout)),
      ...stakeLines(finding, layout),
      ...nextLines(finding, commands.lastIndexOf(command) === at ? command : null, layout),
    ];
  });
  return lines.join('\n');
}

/** Returns the column at which the remarks beside the code begin. */
function remarkColumn({ codeWidth, lineWidth }: Layout): number {
  return codeWidth + lineWidth + 8;
}

/** Puts a text after `start`. What does not fit the terminal continues below it, aligned as far as there is room. */
function beside(start: string, text: string, { width = Infinity }: Layout): readonly string[] {
  const column = widthOf(start);
  const indented = (line: string): string => pad('', Math.min(column, width - widthOf(line))) + line;
  const [first = '', ...rest] = wrap(text, width - column);
  return [start + first, ...rest.map(indented)];
}

type Group = readonly [Finding, ...Finding[]];

/** Findings of one handler whose publishes lie behind the same call in it: an event that goes to several brokers. */
function behindOneCall(findings: readonly Finding[]): readonly Group[] {
  const groups = new Map<string, [Finding, ...Finding[]]>();
  for (const finding of findings) {
    const {
      handler,
      publish: {
        path: [call],
      },
      kind,
      stage,
      id,
    } = finding;
    const key =
      call === undefined
        ? id
        : [handler.span.start, call.span.start, call.span.end, kind, stage, describeStake(finding)].join();
    const known = groups.get(key);
    if (known === undefined) groups.set(key, [finding]);
    else known.push(finding);
  }
  return [...groups.values()];
}

function bodyLines([finding, ...others]: Group, layout: Layout): readonly string[] {
  const { style, codeWidth } = layout;
  const body = toRows(finding, layout.read).flatMap(({ place, code, role, text }) => {
    const remark = role === 'crash' ? style.red(`✗  ${text}`) : role === 'kept' ? style.green(`✓  ${text}`) : text;
    const start = `   ${style.dim(lineNumber(place, layout))} ${style.dim('│')} ${pad(cut(code, codeWidth), codeWidth)}  `;
    return beside(start, remark, layout);
  });
  if (others.length === 0) return body;
  const buses = [...new Set(others.map(({ publish }) => printable(busLabel(publish))))].join(', ');
  const more = `and ${count(others.length, 'more publish', 'more publishes')} behind the same call, by ${buses}`;
  return [...body, ...beside('    ', style.dim(more), layout)];
}

function stakeLines(finding: Finding, layout: Layout): readonly string[] {
  const text = describeStake(finding);
  return text === undefined ? [] : beside('    ', printable(text), layout);
}

function lineNumber(place: Place | null, { lineWidth, urlOf }: Layout): string {
  const digits = place === null ? '' : String(place.line);
  return pad('', lineWidth - digits.length) + (place && urlOf ? link(digits, urlOf(place)) : digits);
}

function headLines(
  name: string,
  { kind, severity, confidence, publish, stage, protection }: Finding,
  layout: Layout,
): readonly string[] {
  const { style, width = Infinity } = layout;
  const column = remarkColumn(layout);
  const color = severity === 'error' ? style.red : style.yellow;
  const label = stage === 'legacy' ? color(kind) : style.green(stage);
  const facts = [
    ...(protection === undefined ? [] : [protection]),
    printable(busLabel(publish)),
    printable(labelMessage(publish)),
    ...(confidence === 'high' ? [] : [`${confidence} confidence`]),
  ];
  const text = [label, ...facts].join(' · ');
  const start = `  ${style.bold(name)}${' '.repeat(Math.max(2, column - 2 - widthOf(name)))}`;
  const needsOwnLine = widthOf(start) > column && widthOf(start + text) > width;
  return needsOwnLine ? [start.trimEnd(), ...beside(pad('', column), text, layout)] : beside(start, text, layout);
}

function rewriteCommand(finding: Finding, { handlers, hasCodemod }: Layout): string | null {
  const { id, handler, stage } = finding;
  if (finding.ignored !== undefined) return null;
  if (!isForOutbox(finding) || stage === 'outbox-only' || hasCodemod?.(finding) !== true) return null;
  const next = stage === 'legacy' ? 'dual-publish' : 'outbox-only';
  return `rewrite ${shellWord(handlerSubject(handler, id, handlers))} --to ${next}`;
}

/** A command is never broken, so that it can be copied. */
function nextLines(
  { id }: Finding,
  command: string | null,
  { style, hasCodemod, width = Infinity }: Layout,
): readonly string[] {
  if (hasCodemod === undefined) return [];
  const commands = [`explain ${id}`, ...(command === null ? [] : [command])];
  const joined = `    ${commands.join(' · ')}`;
  return widthOf(joined) <= width ? [style.dim(joined)] : commands.map((each) => style.dim(`    ${each}`));
}

/** Lost: writes, crash, publish. Phantom: publish, crash, commit. */
function toRows(finding: Finding, read: (file: string) => string | null): readonly Row[] {
  const { kind, publish, writes, witness } = finding;
  const event = printable(describeMessage(queueOf(publish), jobOf(publish)));
  const shown = writes.slice(0, 3);
  const home = finding.handler.file;
  const toRow = (write: Write): Row =>
    effectRow(write, { read, home, text: `${writeText(write, finding)}${callChain(write)}` });
  // A lost event's own writes are told first; one that comes later stands where it is.
  const isLater = (write: Write): boolean => kind === 'lost-event' && write.order === 'after';
  const writeRows = shown.filter((write) => !isLater(write)).map(toRow);
  const rest = writes.length - shown.length;
  if (rest > 0) writeRows.push({ place: null, code: '', role: 'done', text: `and ${count(rest, 'more write')}` });
  const publishRow = effectRow(publish, {
    read,
    home,
    text: `published${publish.awaited ? '' : ', not awaited'}${callChain(publish)}`,
  });
  const crash: Row = {
    place: null,
    code: '',
    role: finding.stage === 'legacy' || canLoseEvent(finding.protection) ? 'crash' : 'kept',
    text: crashText(finding, event),
  };
  if (kind === 'lost-event') return numbered([...writeRows, crash, publishRow, ...shown.filter(isLater).map(toRow)]);
  const commit = witness.find(({ role }) => role === 'commit');
  const commitRow: readonly Row[] = commit
    ? [{ place: commit, code: lineOf(commit, read), role: 'done', text: 'committed' }]
    : [];
  const isWrittenFirst = shown.every(
    (write) =>
      (write.transaction !== null || write.order === 'started') && lineInHandler(write) <= lineInHandler(publish),
  );
  return numbered(
    isWrittenFirst ? [...writeRows, publishRow, crash, ...commitRow] : [publishRow, crash, ...writeRows, ...commitRow],
  );
}

function writeText({ order, transaction }: Write, { kind, mayBeUncommitted }: Finding): string {
  if (order === 'committed' && mayBeUncommitted === true) return 'written, perhaps committed';
  if (order === 'started') return 'started, not awaited';
  if (kind === 'phantom-event') return transaction === null ? 'committed' : 'written';
  return { committed: 'committed', pending: 'written, not committed yet', after: 'written afterwards' }[order];
}

function crashText({ kind, stage, protection, mayBeUncommitted, handler }: Finding, event: string): string {
  if (protection === 'gap') return `a crash here still loses ${event}`;
  if (protection === 'conditional') return `a crash here loses ${event} only in a run whose write commits early`;
  if (stage !== 'legacy') return `a crash here loses nothing: ${event} is in the outbox`;
  if (mayBeUncommitted === true) return `if committed, a crash here loses ${event}`;
  if (kind === 'lost-event' && handler.entry === 'subscriber')
    return `a crash here loses ${event}, unless a redelivery repeats the work`;
  return kind === 'lost-event'
    ? `a crash here loses ${event}, and no log says so`
    : `a failure here leaves ${event} announced, and nothing saved`;
}

function numbered(rows: readonly Row[]): readonly Row[] {
  let step = 0;
  return rows.map((row) =>
    row.role !== 'done' || row.place === null ? row : { ...row, text: `${++step}  ${row.text}` },
  );
}

interface PlacedEffect extends Place {
  readonly path: Finding['publish']['path'];
  readonly span: Span;
}

/** `home`: the file of the handler; code around it, such as an interceptor, may lie in another one. */
function effectRow(
  effect: PlacedEffect,
  {
    read,
    home,
    text,
  }: { readonly read: (file: string) => string | null; readonly home: string; readonly text: string },
): Row {
  const site = effect.path[0] ?? effect;
  const source = read(site.file);
  const where = site.file === home ? '' : `${nameOf(site.file)}: `;
  return {
    place: { file: site.file, line: site.line },
    code: source === null ? '' : `${where}${codeLine(source, site.span)}`,
    role: 'done',
    text,
  };
}

/** A file without its folders. */
function nameOf(file: string): string {
  return printable(file.split('/').at(-1) ?? file);
}

function lineInHandler(effect: PlacedEffect): number {
  return (effect.path[0] ?? effect).line;
}

function lineOf({ file, line }: Place, read: (file: string) => string | null): string {
  return printable((read(file)?.split('\n')[line - 1] ?? '').trim());
}

/** Returns ` (OrdersRepository.add, orders.repository.ts:19)` for an effect in a helper, and '' for one in the handler. */
function callChain(effect: PlacedEffect): string {
  if (effect.path.length === 0) return '';
  const functions = effect.path.slice(1).map((site) => site.function);
  const where = `${nameOf(effect.file)}:${effect.line}`;
  return ` (${printable(functions.length === 0 ? where : `${functions.join(' → ')}, ${where}`)})`;
}

const MOST_CAUSES = 5;

function unresolvedLines({ unresolved }: ScanResult): readonly string[] {
  if (unresolved.length === 0) return [];
  const groups = groupByCause(unresolved);
  const rest = groups.length - MOST_CAUSES;
  return [
    `${count(unresolved.length, 'call')} could be a publish or a write and can't be resolved: see 'unresolved' in --format json or markdown.`,
    ...groups.slice(0, MOST_CAUSES).map(({ cause, size, examples }) => {
      const places = examples.map(({ file, line }) => `${file}:${line}`).join(', ');
      return `- ${size.toLocaleString('en-US')} because ${cause}: ${places}${size > examples.length ? ', …' : ''}`;
    }),
    ...(rest > 0 ? [`- and ${count(rest, 'more cause')}`] : []),
  ];
}

function summary(result: ScanResult, { style, next, width = Infinity }: PrettyOptions): string {
  const figures = countFigures(result);
  const lines = [`${style.bold(figuresSentence(figures))} ${statsSentence(result)}`];
  const totals = totalsSentence(result);
  if (totals !== null) lines.push(totals);
  lines.push(...unresolvedLines(result).map((line) => style.yellow(printable(line))));
  for (const remark of remarksOf(result)) lines.push(style.yellow(printable(remark)));
  for (const { file, message } of result.skipped.slice(0, 5))
    lines.push(style.yellow(`Skipped: ${printable(file)} (${printable(message)}).`));
  if (result.skipped.length > 5) lines.push(style.yellow(`Skipped: ${count(result.skipped.length - 5, 'more file')}.`));
  for (const outbox of (result.outboxes ?? []).slice(0, 5)) lines.push(style.dim(printable(outboxSentence(outbox))));
  if ((result.outboxes ?? []).length > 0) lines.push(style.dim('To check them for known problems: outboxify check'));
  if (result.beside !== null && result.beside.files > 0)
    lines.push(
      style.dim(`Also read: ${count(result.beside.files, 'file')} outside this folder, in '${result.beside.root}'.`),
    );
  if (next != null) lines.push(printable(next));
  const notRead = notReadSentence(listNotRead(result));
  if (notRead !== null) lines.push(style.yellow(printable(notRead)));
  return lines.flatMap((line) => (line === next ? line : wrap(line, width))).join('\n');
}
