/** A plan looks into few of the methods of the classes that it meets, so each method is parsed when it is first read. */
import { parsePhp } from '../../../frontends/php/parse.js';
import { fieldOf, visitNodes, type PhpNode, type PhpTree } from '../../../frontends/php/syntax.js';
import type { FileFacts, FunctionFact, Range } from '../../../ir/facts.js';

/** Stands for a method while the rest of its file is parsed. */
const STUB = 'function f();';
const OPENING = '<?php class C{';
/** With fewer methods, most of a file is read anyway. */
const FEWEST_METHODS = 3;

type OpenNode = { -readonly [Key in keyof PhpNode]: PhpNode[Key] };

interface Parsed {
  readonly children: readonly PhpNode[];
  readonly comments: readonly Range[];
}

export interface Outline extends PhpTree {
  /** Returns the comments, without those in the methods that lie outside a range. */
  readonly commentsNear?: (range: Range) => readonly Range[];
}

export class LazyMethod implements PhpNode {
  readonly type = 'method_declaration';
  readonly field = null;
  readonly start: number;
  readonly end: number;
  readonly parent: PhpNode | null;
  private parsed: Parsed | undefined;

  constructor(
    { start, end, parent }: PhpNode,
    readonly name: string,
    private readonly text: string,
  ) {
    this.start = start;
    this.end = end;
    this.parent = parent;
  }

  get children(): readonly PhpNode[] {
    return (this.parsed ??= this.parse()).children;
  }

  get comments(): readonly Range[] {
    return (this.parsed ??= this.parse()).comments;
  }

  private parse(): Parsed {
    const { root, errors, comments } = parsePhp(`${OPENING}${this.text.slice(this.start, this.end)}}`);
    const [method, other] = fieldOf(root.children.at(-1) ?? root, 'body')?.children ?? [];
    if (method === undefined || other !== undefined || errors.length > 0)
      throw new Error(`the method '${this.name}' is not where the analysis saw it`);
    move(method, comments, (offset) => offset - OPENING.length + this.start);
    method.children.forEach((child: OpenNode) => (child.parent = this));
    return { children: method.children, comments };
  }
}

/** Returns the same tree as `parsePhp`. `facts` are those of the file, in which the analysis found no syntax error. */
export function parseOutline(text: string, facts: FileFacts): Outline {
  const methods = outermost(facts.functions.filter(({ classId }) => classId !== null));
  if (methods.length < FEWEST_METHODS || !hasLines(text, facts.lineStarts)) return parsePhp(text);
  let outline = '';
  const stubEnds = methods.map(
    ({ start }, at) => (outline += text.slice(methods[at - 1]?.end ?? 0, start) + STUB).length,
  );
  const { root, errors, comments } = parsePhp(outline + text.slice(methods.at(-1)?.end));
  move(root, comments, (offset) => {
    const at = offset < (stubEnds[0] ?? 0) ? -1 : stubEnds.findLastIndex((end) => end <= offset);
    return at === -1 ? offset : offset - (stubEnds[at] ?? 0) + (methods[at]?.end ?? 0);
  });
  const lazy = replaceStubs(root, methods, text);
  if (errors.length > 0 || lazy.length !== methods.length) return parsePhp(text);
  const commentsNear = ({ start, end }: Range): readonly Range[] => {
    const inner = lazy.filter((each) => each.start <= end && start <= each.end).flatMap((each) => each.comments);
    // One between a method's attributes is in both lists.
    return [...new Map([...comments, ...inner].map((each) => [each.start, each])).values()].sort(
      (a, b) => a.start - b.start,
    );
  };
  return {
    text,
    root,
    errors,
    commentsNear,
    get comments() {
      return commentsNear(root);
    },
  };
}

/** Leaves out the methods of an anonymous class inside another method. */
function outermost(methods: readonly FunctionFact[]): readonly FunctionFact[] {
  const kept: FunctionFact[] = [];
  for (const method of methods.toSorted((a, b) => a.start - b.start))
    if (method.start >= (kept.at(-1)?.end ?? 0)) kept.push(method);
  return kept;
}

/** A preview sees the edits of `migration`, such as those to a kernel, which the analysis has not seen. */
function hasLines(text: string, lineStarts: readonly number[]): boolean {
  return lineStarts.every((start, at) => text.indexOf('\n', start) + 1 === (lineStarts[at + 1] ?? 0));
}

function move(root: PhpNode, comments: readonly Range[], toOffset: (offset: number) => number): void {
  const moveOne = (range: { start: number; end: number }): void => {
    range.start = toOffset(range.start);
    range.end = toOffset(range.end);
  };
  visitNodes(root, moveOne);
  comments.forEach(moveOne);
}

/** Returns the methods whose stubs were found as members of a class. */
function replaceStubs(root: PhpNode, methods: readonly FunctionFact[], text: string): readonly LazyMethod[] {
  const byEnd = new Map(methods.map((method) => [method.end, method]));
  const found: LazyMethod[] = [];
  const replace = (node: PhpNode): PhpNode => {
    const method = node.type === 'method_declaration' ? byEnd.get(node.end) : undefined;
    if (method?.name == null || !text.endsWith(method.name, method.nameEnd)) return node;
    const lazy = new LazyMethod(node, method.name, text);
    found.push(lazy);
    return lazy;
  };
  visitNodes(root, (node: OpenNode) => {
    if (!node.type.endsWith('declaration_list')) return true;
    node.children = node.children.map(replace);
    return false;
  });
  return found;
}
