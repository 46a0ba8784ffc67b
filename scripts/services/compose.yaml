services:
  postgres:
    image: postgres:16
    command: postgres -c fsync=off -c max_connections=200 -c wal_level=logical
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:-test-password}
    ports: ['127.0.0.1:${POSTGRES_PORT:-0}:5432']
  rabbitmq:
    image: rabbitmq:3.13
    ports: ['127.0.0.1:${RABBITMQ_PORT:-0}:5672']
  mariadb:
    image: mariadb:10.11
    command: --log-bin=binlog --binlog-format=ROW --binlog-row-image=FULL --server-id=1
    environment:
      MARIADB_ROOT_PASSWORD: ${MARIADB_ROOT_PASSWORD:-test-password}
    ports: ['127.0.0.1:${MARIADB_PORT:-0}:3306']
  mysql:
    image: mysql:8.4
    environment:
      MYSQL_ROOT_PASSWORD: ${MYSQL_ROOT_PASSWORD:-test-password}
    ports: ['127.0.0.1:${MYSQL_PORT:-0}:3306']
  mongodb:
    image: mongo:8.0
    command: mongod --replSet tests --port ${MONGODB_PORT:-27017} --bind_ip_all --setParameter enableTestCommands=1
    ports: ['127.0.0.1:${MONGODB_PORT:-27017}:${MONGODB_PORT:-27017}']
  kafka:
    image: apache/kafka:4.1.0
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://127.0.0.1:${KAFKA_PORT:-9092}
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    ports: ['127.0.0.1:${KAFKA_PORT:-9092}:9092']
  redis:
    image: redis:7.4
    command: redis-server --appendonly yes --appendfsync always
    ports: ['127.0.0.1:${REDIS_PORT:-0}:6379']
  nats:
    image: nats:2.11
    command: --config /etc/nats.conf
    volumes: ['./nats.conf:/etc/nats.conf:ro']
    ports: ['127.0.0.1:${NATS_PORT:-0}:4222']
  etcd:
    image: quay.io/coreos/etcd:v3.5.21
    command: etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://127.0.0.1:${ETCD_PORT:-2379}
    ports: ['127.0.0.1:${ETCD_PORT:-0}:2379']
