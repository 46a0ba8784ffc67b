#!/bin/sh
# Deletes old rows of the outbox and the inbox of example-service. The outbox-purge units run it once a day.
cd "$(dirname "$0")/.." || exit 1
export APP_ENV="${APP_ENV:-prod}"
status=0

php bin/console app:outbox:rotate --days="${OUTBOX_RETENTION_DAYS:-14}" || status=1
php bin/console app:outbox:purge --days="${OUTBOX_RETENTION_DAYS:-14}" || status=1

# Remove this part if the service has no inbox. A copy that arrives after its row is gone is handled again.
# Without these two variables, the setting keep_inbox_days applies.
if [ -z "${INBOX_MESSAGE_DAYS:-}${INBOX_RETRY_DAYS:-}" ]; then
  php bin/console app:inbox:purge || status=1
  exit $status
fi
: "${INBOX_MESSAGE_DAYS:?set it to the days that the broker keeps a message, dead-letter queues included}"
: "${INBOX_RETRY_DAYS:?set it to the most days over which a message is retried}"
case "$INBOX_MESSAGE_DAYS$INBOX_RETRY_DAYS" in
  *[!0-9]*) echo 'INBOX_MESSAGE_DAYS and INBOX_RETRY_DAYS have to be whole numbers.' >&2; exit 1 ;;
esac
php bin/console app:inbox:purge --days="$(expr "$INBOX_MESSAGE_DAYS" + "$INBOX_RETRY_DAYS")" || status=1

exit $status
