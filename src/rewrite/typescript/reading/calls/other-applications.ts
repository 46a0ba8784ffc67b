/** An in-process event stays in its application, although the analysis pairs it with the listeners of a whole workspace. */
import type { FunctionRef, ResolvedCall } from '../../../../core/finding.js';
import { serviceOf } from '../../../../workspace/services.js';
import { oncePerView, type Code } from '../code/code.js';
import { isInSources, sourcesOf } from '../code/sources.js';

/** Returns an emit without the listeners that only another Nest application loads. */
export function withOwnListeners(code: Code, emit: ResolvedCall): ResolvedCall {
  const isOwn = ({ file }: FunctionRef): boolean => !isOfOtherApplication(code, file);
  const { deliveries = [] } = emit;
  if (deliveries.every(({ listeners }) => listeners.every(isOwn))) return emit;
  return { ...emit, deliveries: deliveries.map((each) => ({ ...each, listeners: each.listeners.filter(isOwn) })) };
}

const isOfOtherApplication = oncePerView((code, file: string): boolean => {
  const { service, services } = code.context;
  const other = serviceOf(services, file);
  if (other === null || other.root === service.root) return false;
  const starts = (each: Code): boolean => isInSources(each, 'NestFactory.create');
  if (!starts(code) || !starts(code.withLibraries(other))) return false;
  return !sourcesOf(code.withLibraries()).some((source) => source.file === file);
});
