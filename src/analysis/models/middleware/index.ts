import type { Model } from '../../interpreter/model.js';
import { findRequestProperty, recordRequestProperty } from './visits.js';

/** Tracks the values that a route sets on the request, `res.locals.event = …`, for the middleware that runs after it. */
export const middlewareModel: Model = {
  member: (state, _, object, name) => findRequestProperty(state, object, name) ?? null,
  assignment: recordRequestProperty,
};
