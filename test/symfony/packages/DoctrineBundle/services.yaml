parameters:
    doctrine.connections: { default: doctrine.dbal.default_connection }
    doctrine.entity_managers: { default: doctrine.orm.default_entity_manager }

services:
    doctrine:
        class: Doctrine\Bundle\DoctrineBundle\Registry
        public: true
        arguments: ['@service_container', '%doctrine.connections%', '%doctrine.entity_managers%']
        tags: [{ name: kernel.reset, method: reset }]

    doctrine.dbal.default_connection.event_manager:
        class: Symfony\Bridge\Doctrine\ContainerAwareEventManager
        arguments: ['@service_container']

    doctrine.dbal.default_connection:
        class: Doctrine\DBAL\Connection
        public: true
        factory: [Doctrine\Bundle\DoctrineBundle\Factory, connection]
        arguments:
            - '%doctrine.url%'
            - '%doctrine.schema_filter%'
            - '%doctrine.use_savepoints%'
            - '@doctrine.dbal.default_connection.event_manager'

    doctrine.orm.default_entity_manager:
        class: Doctrine\Bundle\DoctrineBundle\ResettableEntityManager
        public: true
        factory: [Doctrine\Bundle\DoctrineBundle\Factory, entityManager]
        arguments:
            - '@doctrine.dbal.default_connection'
            - '%kernel.project_dir%/src/Entity'
            - !service
                class: Doctrine\Bundle\DoctrineBundle\Repository\ContainerRepositoryFactory
                arguments: [!tagged_locator { tag: doctrine.repository_service, index_by: id }]

    database_connection: { alias: doctrine.dbal.default_connection, public: true }
    doctrine.orm.entity_manager: { alias: doctrine.orm.default_entity_manager, public: true }
    Doctrine\DBAL\Connection: '@database_connection'
    Doctrine\ORM\EntityManagerInterface: '@doctrine.orm.entity_manager'
    Doctrine\Persistence\ManagerRegistry: '@doctrine'

    messenger.middleware.doctrine_transaction:
        class: Symfony\Bridge\Doctrine\Messenger\DoctrineTransactionMiddleware
        abstract: true
        arguments: ['@doctrine']

    messenger.middleware.doctrine_ping_connection:
        class: Symfony\Bridge\Doctrine\Messenger\DoctrinePingConnectionMiddleware
        abstract: true
        arguments: ['@doctrine']

    messenger.middleware.doctrine_close_connection:
        class: Symfony\Bridge\Doctrine\Messenger\DoctrineCloseConnectionMiddleware
        abstract: true
        arguments: ['@doctrine']

    Symfony\Bridge\Doctrine\Messenger\DoctrineClearEntityManagerWorkerSubscriber:
        arguments: ['@doctrine']
        tags: [kernel.event_subscriber]

    Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransportFactory:
        arguments: ['@doctrine']
        tags: [messenger.transport_factory]

    Symfony\Bridge\Doctrine\SchemaListener\MessengerTransportDoctrineSchemaSubscriber:
        arguments: [!tagged_iterator messenger.receiver]
        tags: [doctrine.event_subscriber]

    doctrine.entity_manager_provider:
        class: Doctrine\ORM\Tools\Console\EntityManagerProvider\SingleManagerProvider
        arguments: ['@doctrine.orm.entity_manager']

    Doctrine\ORM\Tools\Console\Command\ValidateSchemaCommand:
        arguments: ['@doctrine.entity_manager_provider']
        tags: [{ name: console.command, command: 'doctrine:schema:validate' }]

    Doctrine\ORM\Tools\Console\Command\SchemaTool\UpdateCommand:
        arguments: ['@doctrine.entity_manager_provider']
        tags: [{ name: console.command, command: 'doctrine:schema:update' }]
