import { typesForRelay } from '../../plan/facts.js';
import { projectFacts } from '../facts.js';
import type { OpsRun } from './index.js';

/** Types of events that the code of the service, or of all services, only stores: no copy of them comes by a legacy publish. None where the service is not known. */
export async function readTypesForRelay(
  { context, service }: OpsRun,
  { ofAllServices = false } = {},
): Promise<readonly string[]> {
  if (service === '') return [];
  const { analyse } = await import('../../analysis/analyse.js');
  const facts = projectFacts(context, analyse(context.workspace, context.config));
  const names = ofAllServices ? facts.services.map(({ config }) => config.name) : [service];
  return [...new Set(names.flatMap((name) => typesForRelay(facts, name)))];
}
