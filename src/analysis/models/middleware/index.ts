import type { Model } from '../../interpreter/model.js';
import { findLeft, noteLeft } from './visits.js';

/** Values that a route's handler leaves on the request, for the middleware that runs after it. */
export const middlewareModel: Model = {
  member: (state, _, object, name) => findLeft(state, object, name) ?? null,
  assignment: noteLeft,
};
