import { routes } from '../routes.js';
import { capturedRoutes } from './captured-routes.js';
import { openDatabase } from '../dispatch/relay/open-database.js';
import { parts } from './parts.js';
import { createPublishers } from './publishers.js';
import { runRelay } from '../dispatch/relay/process/run-standalone.js';

// The relay: a process beside the service that publishes the stored events.
// Only a service that needs a cut-over has to set OUTBOX_CUT_OVER_AT.
runRelay({ databaseVariable: 'DATABASE_URL', openDatabase, routes, capturedRoutes, createPublishers, parts });
