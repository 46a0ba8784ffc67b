<?php

declare(strict_types=1);

use Symfony\Component\HttpKernel\Kernel;

// Prints the installed versions. Doctrine does not state its own, so those are the least that have the installed classes.
(require __DIR__.'/libraries.php')(null);

$dbal = match (true) {
    interface_exists('Doctrine\DBAL\Schema\DefaultExpression') => '4.4',
    !method_exists('Doctrine\DBAL\Platforms\AbstractPlatform', 'getName') => '4.0',
    class_exists('Doctrine\DBAL\Platforms\MariaDb1043Platform') => '3.7',
    default => '3.6',
};
$orm = match (true) {
    method_exists('Doctrine\ORM\Mapping\Driver\XmlDriver', 'parseObjectElement') => '3.6',
    class_exists('Doctrine\ORM\Mapping\FieldMapping') => '3.0',
    default => '2.14',
};
echo json_encode([
    ['name' => 'doctrine/dbal', 'version' => $dbal],
    ['name' => 'doctrine/orm', 'version' => $orm],
    ['name' => 'symfony/framework-bundle', 'version' => Kernel::VERSION],
    ['name' => 'symfony/messenger', 'version' => Kernel::VERSION],
]);
