import { note } from '../../core/note.js';
import { bearsCopies, type Subscriber } from '../../core/finding.js';
import type { Reason } from '../../core/outcome.js';
import { readConnector } from '../../plan/connector.js';
import type { Prepared } from '../../rewrite/execute.js';
import { resolveServices } from '../../workspace/services.js';
import { overlay, type Workspace } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import { withoutInbox } from '../relay/gate.js';

interface Rewrite {
  readonly service: string;
  readonly isForced: boolean;
  /** Returns those that will get each event from the handler and from the connector. */
  findSubscribers(): readonly Subscriber[];
}

/** A connector sends a new handler's rows from its first deployment on, and no later command could stop that. */
export function checkAgainstConnector(context: CommandContext, prepared: Prepared, rewrite: Rewrite): Prepared {
  const { workspace, config } = context;
  const services = resolveServices(workspace, config);
  const service = services.find(({ name }) => name === rewrite.service);
  if (service === undefined || prepared.changes.length === 0) return prepared;
  const readProblems = (files: Workspace) => readConnector(files, service, services)?.problems;
  const known = readProblems(workspace)?.map(({ message }) => message);
  if (known === undefined) return prepared;
  const rewritten = overlay(workspace, new Map(prepared.changes.map(({ file, after }) => [file, after])));
  const problems = readProblems(rewritten) ?? [];
  // Each known problem accounts for one of the new ones: a file can get the same problem a second time.
  const added = problems.filter(({ message }) => {
    const at = known.indexOf(message);
    return at < 0 || known.splice(at, 1).length === 0;
  });
  const subscribers = rewrite.findSubscribers();
  const reasons: readonly Reason[] = [
    ...added.filter(({ code }) => code !== 'connector-outdated').map(({ code, message }) => ({ code, message })),
    ...subscribers
      .filter((subscriber) => !bearsCopies(subscriber))
      .map((subscriber) => withoutInbox(subscriber, subscribers, "the rows that Debezium's connector sends too")),
  ];
  if (reasons.length > 0 && !rewrite.isForced)
    return { changes: [], reasons, codemod: null, followUps: [], typesChecked: false };
  const open = [...reasons, ...problems.filter(({ code }) => code === 'connector-outdated')];
  const notes = [...new Set(open.map(({ message }) => message))].map((message) =>
    note('deploy', `Before this goes live: ${message}`),
  );
  return { ...prepared, followUps: [...notes, ...prepared.followUps] };
}
