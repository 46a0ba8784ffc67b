<?php

declare(strict_types=1);

namespace Doctrine\Bundle\DoctrineBundle;

use Doctrine\Common\EventManager;
use Doctrine\DBAL\Configuration;
use Doctrine\DBAL\Connection;
use Doctrine\DBAL\DriverManager;
use Doctrine\DBAL\Types\Type;
use Doctrine\ORM\EntityManager;
use Doctrine\ORM\Mapping\UnderscoreNamingStrategy;
use Doctrine\ORM\ORMSetup;
use Doctrine\ORM\Proxy\ProxyFactory;
use Doctrine\ORM\Repository\RepositoryFactory;
use Outboxify\Test\Statements;
use Symfony\Bridge\Doctrine\Types\UuidType;
use Symfony\Component\Cache\Adapter\ArrayAdapter;

final class Factory
{
    public static function connection(string $url, ?string $schemaFilter, bool $usesSavepoints, EventManager $events): Connection
    {
        if (!Type::hasType('uuid')) {
            Type::addType('uuid', UuidType::class);
        }
        $configuration = new Configuration();
        $configuration->setMiddlewares([new Statements()]);
        $configuration->setSchemaAssetsFilter(static function ($asset) use ($schemaFilter): bool {
            $name = is_string($asset) ? $asset : $asset->getName();

            return 'doctrine_migration_versions' !== $name && (null === $schemaFilter || 1 === preg_match($schemaFilter, $name));
        });
        $connection = DriverManager::getConnection(['url' => $url], $configuration, $events);
        if ($usesSavepoints) {
            $connection->setNestTransactionsWithSavepoints(true);
        }

        return $connection;
    }

    public static function entityManager(Connection $connection, string $entities, RepositoryFactory $repositories): ResettableEntityManager
    {
        $configuration = ORMSetup::createAttributeMetadataConfiguration([$entities], true, null, new ArrayAdapter());
        $configuration->setNamingStrategy(new UnderscoreNamingStrategy(CASE_LOWER, true));
        $configuration->setAutoGenerateProxyClasses(ProxyFactory::AUTOGENERATE_EVAL);
        $configuration->setRepositoryFactory($repositories);

        return new ResettableEntityManager(new EntityManager($connection, $configuration));
    }
}
