import { union } from '../../domain/values.js';
import type { Model } from '../../interpreter/model.js';
import { injectedMember } from './contexts.js';
import { resolveInjectedArguments, injectedValue, providedUnder, taggedService } from './injection.js';
import { bindService } from './service-objects.js';
import { seedInterpreter } from './state.js';

/** Dependency injection containers, request contexts, and services that a framework builds from object literals. */
export const injectionModel: Model = {
  setup: seedInterpreter,
  inject(state, file, request) {
    switch (request.kind) {
      case 'declaration':
        return injectedValue(state, file, request.type, request.decorators, request.evaluate);
      case 'token':
        return union(...providedUnder(state, file, request.token));
      case 'tag':
        return taggedService(state, file, request.ref);
    }
  },
  injectArguments: resolveInjectedArguments,
  unknownMember: (state, { file }, { module, type }, name) => injectedMember(state, file, `${module}:${type}`, name),
  objectLiteral: bindService,
};
