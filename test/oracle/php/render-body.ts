import { all, type Block, type Statement } from './grammar.js';

/** What a statement can refer to. */
interface Scope {
  /** Variables of the loops around it. They make its labels unique. */
  readonly loops: readonly string[];
  /** The last write that has run on every way here: its label as PHP, and its entity if that is in scope. */
  readonly last: { readonly label: string; readonly entity: string | null } | null;
  /** Collects the private methods. */
  readonly methods: string[];
}

type Of<Kind extends Statement['kind']> = Statement & { readonly kind: Kind };
type Lines = readonly string[];

export const indent = (lines: Lines): Lines => lines.map((line) => (line === '' ? '' : `    ${line}`));

export function method(signature: string, body: Lines): string {
  return indent([signature, '{', ...indent(body), '}']).join('\n');
}

/** The variables that statements share, with their first values. */
const LOCALS = { $total: '0', $log: '[]', $name: "'start'" };

const VARIABLE_USES: Readonly<Record<Of<'variable'>['use'], (label: string) => Lines>> = {
  append: (label) => [`$log[] = ${label};`],
  replace: (label) => [`$name = ${label};`],
  interpolate: () => ['$log[] = isset($name) ? "<{$name}>" : null;'],
  destructure: (label) => [`[$name, $log[]] = [${label}, $name ?? null];`],
  compact: () => ["$log[] = isset($name) ? compact('name') : null;"],
  reference: (label) => [`$alias = ${label};`, '$log[] = $name ?? null;'],
  closure: (label) => [
    '$note = function (string $text) use (&$log): void {',
    '    $log[] = $text;',
    '};',
    `$note(${label});`,
  ],
  unset: () => ['unset($name);'],
  foreach: (label) => [`foreach ([${label}] as $name) {`, '    array_push($log, $name);', '}'],
};

/** Returns the lines of a function's body. It returns what its variables hold at the end. */
export function renderBody(block: Block, methods: string[], scope: Scope = { loops: [], last: null, methods }): Lines {
  const { lines } = renderBlock(block, scope);
  const results = block.flatMap((each) => (hasEntity(each) ? [`$${each.id}->getId()`] : []));
  const assigned = all(block).flatMap(({ kind, id }) => (kind === 'assign' ? [`$${id} ?? 'unset'`] : []));
  const text = lines.join('\n');
  const locals = Object.entries(LOCALS).filter(([name]) => text.includes(name));
  const start = locals.map(([name, value]) => `${name} = ${value};`);
  if (text.includes('$alias')) start.push('$alias = &$name;');
  return [
    ...start,
    ...lines,
    '',
    `return [${[...locals.map(([name]) => `${name} ?? 'unset'`), ...results, ...assigned].join(', ')}];`,
  ];
}

function hasEntity(statement: Statement): boolean {
  return statement.kind === 'aggregate' || (statement.kind === 'write' && !/dbal|command/.test(statement.path));
}

function renderBlock(block: Block, start: Scope): { readonly lines: Lines; readonly scope: Scope } {
  const lines: string[] = [];
  let scope = start;
  for (const statement of block) {
    lines.push(...render(statement, scope));
    scope = { ...scope, last: lastAfter(statement, scope) };
  }
  return { lines, scope };
}

function lastAfter(statement: Statement, scope: Scope): Scope['last'] {
  if (statement.kind === 'write' || statement.kind === 'aggregate')
    return { label: labelOf(statement, scope), entity: hasEntity(statement) ? `$${statement.id}` : null };
  const alwaysCompletes =
    statement.kind === 'transaction' ||
    statement.kind === 'call' ||
    statement.kind === 'left-open' ||
    (statement.kind === 'try' && statement.ending !== 'swallow');
  if (!alwaysCompletes) return scope.last;
  const { last } = renderBlock(statement.body, { ...scope, methods: [] }).scope;
  return last === scope.last || last === null ? last : { label: last.label, entity: null };
}

function labelOf({ id }: Statement, { loops }: Scope): string {
  return loops.length === 0 ? `'${id}'` : `"${[id, ...loops].join('-')}"`;
}

function render(statement: Statement, scope: Scope): Lines {
  const { id } = statement;
  const guarded = (body: Lines): Lines => [`if ($flags['${id}']) {`, ...indent(body), '}'];
  switch (statement.kind) {
    case 'write':
      return renderWrite(statement, scope);
    case 'publish':
      return renderPublish(statement, scope);
    case 'aggregate':
      return [
        `$${id} = new Item(${labelOf(statement, scope)});`,
        `$${id}->place();`,
        ...(statement.flushesItself === true
          ? [`$this->entityManager->persist($${id});`, '$this->entityManager->flush();']
          : [`$this->items->save($${id});`]),
        ...(statement.path === 'port'
          ? [`$this->publisher->publish(...$${id}->releaseEvents());`]
          : [`foreach ($${id}->releaseEvents() as $event) {`, '    $this->bus->dispatch($event);', '}']),
      ];
    case 'flush':
      return ['$this->entityManager->flush();'];
    case 'clear':
      return ['$this->entityManager->clear();'];
    case 'variable':
      return VARIABLE_USES[statement.use](labelOf(statement, scope));
    case 'read':
      return ['$total += 100 * $this->items->count([]);'];
    case 'guard':
      return [
        `if ($this->connection->fetchOne('SELECT 1 FROM item WHERE label = ?', [${labelOf(statement, scope)}])) {`,
        `    return ['${id}'];`,
        '}',
        `$this->connection->insert('item', ['label' => ${labelOf(statement, scope)}]);`,
      ];
    case 'count':
      return ['++$total;'];
    case 'assign':
      return [`$${id} = ${scope.last?.entity == null ? labelOf(statement, scope) : `${scope.last.entity}->getId()`};`];
    case 'external':
      return [`$this->http->request('POST', 'https://example.com/'.${labelOf(statement, scope)});`];
    case 'outside':
      return renderOutside(statement, scope);
    case 'unseen':
      return renderUnseen(statement, scope);
    case 'slow-read': {
      const read = "$total += $this->connection->fetchOne('SELECT total FROM report WHERE id = 1');";
      return statement.isCaught ? ['try {', `    ${read}`, ...ENDINGS.swallow, '}'] : [read];
    }
    case 'notice':
      return renderNotice(statement, scope, guarded);
    case 'left-open':
      return [
        '$this->connection->beginTransaction();',
        ...renderBlock(statement.body, scope).lines,
        `if (!$flags['${id}']) {`,
        '    $this->connection->commit();',
        '}',
      ];
    case 'return':
      return guarded([`return ['${id}'];`]);
    case 'continue':
    case 'break':
      return scope.loops.length === 0 ? [] : guarded([`${statement.kind};`]);
    case 'throw':
      return guarded([`throw new \\DomainException('${id}');`]);
    case 'if':
      return guarded(renderBlock(statement.body, scope).lines);
    case 'else':
      return [
        `if (!$flags['${id}']) {`,
        '    ++$total;',
        '} else {',
        ...indent(renderBlock(statement.body, scope).lines),
        '}',
      ];
    case 'switch': {
      const taken = indent([...renderBlock(statement.body, scope).lines, 'break;']);
      return [`switch ($flags['${id}']) {`, ...indent(['case true:', ...taken, 'default:', '    ++$total;']), '}'];
    }
    case 'loop': {
      const { lines } = renderBlock(statement.body, { ...scope, loops: [...scope.loops, `$${id}`] });
      return [`foreach ([1, 2] as $${id}) {`, ...indent(lines), '}'];
    }
    case 'try':
      return ['try {', ...indent(renderBlock(statement.body, scope).lines), ...renderEnding(statement, scope), '}'];
    case 'transaction':
      return renderTransaction(statement, scope);
    case 'call':
      return renderCall(statement, scope);
  }
}

function renderOutside(statement: Of<'outside'>, scope: Scope): Lines {
  const { id, shape } = statement;
  const label = labelOf(statement, scope);
  const mail = `$this->mailer->send(${label});`;
  if (shape === 'mail-helper')
    scope.methods.push(method(`private function tell${id}(string $text): void`, ['$this->mailer->send($text);']));
  return {
    mail: [mail],
    'logged-mail': ['try {', `    ${mail}`, ...ENDINGS.swallow.slice(0, 2), '}'],
    'mail-helper': [`$this->tell${id}(${label});`],
    sms: [`$this->texter->send(${label});`],
    broadcast: [`$this->hub->publish(${label});`],
    'guarded-clear': [`if ($this->cache->has(${label})) {`, `    $this->cache->delete(${label});`, '}'],
    'cache-read': [`$log[] = $this->cache->has(${label});`],
    'http-get': [`$log[] = $this->http->request('GET', 'https://example.com/'.${label});`],
    search: [`$log[] = $this->index->search(${label});`],
    'shared-mail': [
      '$letter = new \\stdClass();',
      "foreach (['a', 'b'] as $to) {",
      `    $letter->to = ${label}.$to;`,
      '    $this->mailer->send($letter);',
      '}',
    ],
    metric: [`$this->statsd->increment(${label});`],
  }[shape];
}

function renderUnseen(statement: Of<'unseen'>, scope: Scope): Lines {
  const { id, shape } = statement;
  const label = labelOf(statement, scope);
  const runHooks = (text: string): Lines => [
    'foreach ($this->journal->getHooks() as $hook) {',
    `    $hook(${text});`,
    '}',
  ];
  if (shape === 'hooks-in-helper')
    scope.methods.push(method(`private function tell${id}(string $text): void`, runHooks('$text')));
  return {
    service: [`$this->journal->record(${label});`],
    callable: [`call_user_func($this->journal->getHooks()[0], ${label});`],
    hooks: runHooks(label),
    'hooks-in-helper': [`$this->tell${id}(${label});`],
    function: [`$this->connection->fetchOne('SELECT add_item(?)', [${label}]);`],
  }[shape];
}

function renderNotice(statement: Of<'notice'>, scope: Scope, guarded: (body: Lines) => Lines): Lines {
  const { id, shape } = statement;
  const label = labelOf(statement, scope);
  const dispatch = `$this->bus->dispatch(new Changed(${label}, null));`;
  const fail = `throw new \\DomainException('${id}');`;
  const attempt = ['try {', ...indent(guarded([fail]))];
  if (shape === 'helper')
    scope.methods.push(
      method(`private function refuse${id}(Changed $event): void`, ['$this->bus->dispatch($event);', fail]),
    );
  return {
    branch: guarded([dispatch, fail]),
    catch: [...attempt, '} catch (\\DomainException $exception) {', ...indent([dispatch, 'throw $exception;']), '}'],
    helper: guarded([`$this->refuse${id}(new Changed(${label}, null));`]),
    finally: [...attempt, '} finally {', `    ${dispatch}`, '}'],
    rollback: guarded(['$this->connection->beginTransaction();', dispatch, '$this->connection->rollBack();', fail]),
  }[shape];
}

const ENDINGS = {
  swallow: [
    '} catch (\\Exception $exception) {',
    '    $this->logger->error($exception->getMessage());',
    '    $total -= 1000;',
  ],
  rethrow: [
    '} catch (\\Exception $exception) {',
    '    $this->logger->error($exception->getMessage());',
    '    throw $exception;',
  ],
  finally: ['} finally {', '    ++$total;'],
};

/** The row that makes up for an error tells whether that was a publish's. */
export function compensation(label: string): Lines {
  return [
    '} catch (\\Exception $exception) {',
    "    $cause = preg_match('/broker|store fails/', $exception->getMessage()) ? ' publish' : '';",
    `    $this->connection->insert('item', ['label' => 'undo '.${label}.$cause]);`,
    '    throw $exception;',
  ];
}

function renderEnding(statement: Of<'try'>, scope: Scope): Lines {
  const label = labelOf(statement, scope);
  if (statement.ending === 'compensate') return compensation(label);
  if (statement.ending !== 'record') return ENDINGS[statement.ending];
  return ['} finally {', `    $this->connection->insert('item', ['label' => ${label}]);`];
}

function renderWrite(statement: Of<'write'>, scope: Scope): Lines {
  const label = labelOf(statement, scope);
  const item = `$${statement.id}`;
  const create = `${item} = new Item(${label});`;
  switch (statement.path) {
    case 'direct':
      return [create, `$this->entityManager->persist(${item});`, '$this->entityManager->flush();'];
    case 'pending':
      return [create, `$this->entityManager->persist(${item});`];
    case 'repository':
      return [create, `$this->items->save(${item});`];
    case 'update':
      return [
        `${item} = $this->items->findOneBy(['label' => 'seed'], ['id' => 'ASC']);`,
        `${item}->rename(${label});`,
        '$this->entityManager->flush();',
      ];
    case 'dbal':
      return [`$this->connection->insert('item', ['label' => ${label}]);`];
    case 'publishing-command':
      return [`$this->bus->dispatch(new Place(${label}));`];
    case 'command':
      return [`$this->bus->dispatch(new AddItem(${label}));`];
  }
}

const STAMPS = {
  none: '',
  delay: ', [new DelayStamp(600000)]',
  'after-current-bus': ', [new DispatchAfterCurrentBusStamp()]',
};

function renderPublish(statement: Of<'publish'>, scope: Scope): Lines {
  const { id, path, style } = statement;
  const { last } = scope;
  const args = [
    labelOf(statement, scope),
    last?.label ?? 'null',
    ...(last?.entity == null ? [] : [`${last.entity}->getId()`]),
  ];
  const className = Number(id.slice(1)) % 3 === 0 ? 'Changed' : 'Placed';
  const message = `${statement.isFromFactory === true ? `${className}::create` : `new ${className}`}(${args.join(', ')})`;
  const stamps = STAMPS[statement.stamp];
  if (path === 'mail')
    return [
      `$this->mailer->send((new TemplatedEmail())->from('a@example.test')->to('b@example.test')->text('.')->context([${message}]));`,
    ];
  if (path === 'port') return [`$this->publisher->publish(${message});`];
  if (path === 'swallowing-port') return [`$this->publisher->tryToPublish(${message});`];
  if (path === 'listener') return [`$this->dispatcher->dispatch(new Saved(${args.join(', ')}));`];
  if (path === 'helper') {
    scope.methods.push(
      method(`private function announce${id}(${className} $event): void`, [`$this->bus->dispatch($event${stamps});`]),
    );
    return [`$this->announce${id}(${message});`];
  }
  if (style === 'inline') return [`$this->bus->dispatch(${message}${stamps});`];
  if (style === 'envelope') return [`$this->bus->dispatch(new Envelope(${message}${stamps}));`];
  if (style === 'result-used')
    return [
      `$envelope = $this->bus->dispatch(${message}${stamps});`,
      '$total += strlen($envelope->getMessage()->step);',
    ];
  const change = `$${id}->note = 'changed';`;
  const dispatch = `$this->bus->dispatch($${id}${stamps});`;
  return [
    `$${id} = ${message};`,
    ...{ variable: [dispatch], 'changed-before': [change, dispatch], 'changed-after': [dispatch, change] }[style],
  ];
}

function renderTransaction({ form, body }: Of<'transaction'>, scope: Scope): Lines {
  const { lines } = renderBlock(body, scope);
  if (form === 'manual') {
    const rollBack = [
      '} catch (\\Throwable $exception) {',
      '    $this->connection->rollBack();',
      '    throw $exception;',
      '}',
    ];
    return [
      '$this->connection->beginTransaction();',
      'try {',
      ...indent([...lines, '$this->connection->commit();']),
      ...rollBack,
    ];
  }
  const text = lines.join('\n');
  const captured = [
    '$flags',
    ...scope.loops,
    scope.last?.entity ?? '$none',
    '&$total',
    '&$log',
    '&$name',
    '&$alias',
  ].filter((name) => new RegExp(`\\${name.replace('&', '')}\\b`).test(text));
  const runner = form === 'wrap' ? 'entityManager->wrapInTransaction' : 'connection->transactional';
  return [
    `$this->${runner}(function ()${captured.length === 0 ? '' : ` use (${captured.join(', ')})`}: void {`,
    ...indent(lines),
    '});',
  ];
}

function renderCall({ id, body }: { readonly id: string; readonly body: Block }, scope: Scope): Lines {
  const entity = scope.last?.entity == null ? [] : [scope.last.entity];
  const parameters = [
    'array $flags',
    ...scope.loops.map((name) => `int ${name}`),
    ...entity.map((name) => `Item ${name}`),
  ];
  scope.methods.push(
    method(`private function run${id}(${parameters.join(', ')}): array`, renderBody(body, scope.methods, scope)),
  );
  return [`$this->run${id}(${['$flags', ...scope.loops, ...entity].join(', ')});`];
}
