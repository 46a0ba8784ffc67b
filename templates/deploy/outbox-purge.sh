#!/bin/sh
# Deletes old rows of the outbox and the inbox of example-service. The outbox-purge units run it once a day.
# It reaches the database as the relay does, and needs no broker.
cd "$(dirname "$0")/example-home" || exit 1
status=0

example-relay purge outbox || status=1

# Remove this part if the service has no inbox. It needs INBOX_MESSAGE_DAYS and INBOX_RETRY_DAYS.
example-relay purge inbox || status=1

exit $status
