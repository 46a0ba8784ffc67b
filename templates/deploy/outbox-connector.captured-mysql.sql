-- A captured row keeps its topic, key and headers in the column delivery, and the connector needs a column for each.
-- Run this after outbox-connector.sql. When it changes, run its new statements first, and then update the connector.
-- Like id_text, the columns take no space in the table, and no migration may drop them.

-- The names of the row's headers, and its topic. The connector drops the other headers.
ALTER TABLE "outbox" ADD COLUMN kafka_route text CHARACTER SET utf8mb4 GENERATED ALWAYS AS (CONVERT(CASE
    WHEN delivery IS NULL THEN CAST(CONCAT('{explicit headers}/type:', message_type) AS BINARY)
    WHEN JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.destination')) REGEXP '^[A-Za-z0-9._-]{1,249}$'
      THEN CONCAT(COALESCE(JSON_KEYS(delivery, '$.headers'), '[]'), '/', JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.destination')))
    ELSE CONCAT(COALESCE(JSON_KEYS(delivery, '$.headers'), '[]'), '/example-service-outbox.unrouted')
  END USING utf8mb4)) VIRTUAL INVISIBLE;

-- Debezium for MariaDB would take an IS NOT NULL in here for a constraint, and send a missing key as an empty one.
ALTER TABLE "outbox" ADD COLUMN kafka_key longblob GENERATED ALWAYS AS (CASE
    WHEN delivery IS NULL THEN CAST(aggregate_id AS BINARY)
    WHEN JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.keyEncoding')) = 'base64' THEN CAST(FROM_BASE64(JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.key'))) AS BINARY)
    ELSE JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.key'))
  END) VIRTUAL INVISIBLE;

ALTER TABLE "outbox" ADD COLUMN kafka_value longblob GENERATED ALWAYS AS (CASE CAST(JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.encoding')) AS BINARY)
    WHEN 'none' THEN NULL
    WHEN 'base64' THEN CAST(FROM_BASE64(JSON_UNQUOTE(payload)) AS BINARY)
    ELSE JSON_UNQUOTE(payload)
  END) VIRTUAL INVISIBLE;

ALTER TABLE "outbox" ADD COLUMN {column} longblob GENERATED ALWAYS AS (CASE WHEN delivery IS NULL THEN CAST({explicit} AS BINARY)
    WHEN JSON_TYPE(JSON_EXTRACT(delivery, '$.headers."{header}"')) = 'NULL' THEN NULL
    WHEN JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.headers."{header}"."@"')) = 'bytes' THEN CAST(FROM_BASE64(JSON_UNQUOTE(JSON_EXTRACT(delivery, '$.headers."{header}".value'))) AS BINARY)
    ELSE JSON_UNQUOTE(COALESCE(JSON_EXTRACT(delivery, '$.headers."{header}".value'), JSON_EXTRACT(delivery, '$.headers."{header}"'))) END) VIRTUAL INVISIBLE;
