import type { Model } from '../../interpreter/model.js';
import { findRequestProperty, recordRequestProperty } from './visits.js';

/** Values that a route's handler leaves on the request, for the middleware that runs after it. */
export const middlewareModel: Model = {
  member: (state, _, object, name) => findRequestProperty(state, object, name) ?? null,
  assignment: recordRequestProperty,
};
