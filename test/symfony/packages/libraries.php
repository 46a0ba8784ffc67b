<?php

declare(strict_types=1);

// Loads the Symfony and Doctrine of this PHP's include path, or those of OUTBOXIFY_TEST_PHP_AUTOLOAD.
return static function (?string $project): void {
    error_reporting(E_ALL & ~E_DEPRECATED & ~E_USER_DEPRECATED);
    $log = getenv('OUTBOXIFY_TEST_DEPRECATIONS');
    if ($log && null !== $project) {
        require_once __DIR__.'/Deprecations.php';
        Outboxify\Test\Deprecations::watch($project, $log);
    }
    $given = getenv('OUTBOXIFY_TEST_PHP_AUTOLOAD');
    if ($given) {
        require_once $given;

        return;
    }
    if (!class_exists(Composer\InstalledVersions::class)) {
        require_once __DIR__.'/Composer/InstalledVersions.php';
    }
    $packages = [
        'Doctrine/ORM',
        'Predis',
        'Symfony/Bundle/FrameworkBundle',
        'Symfony/Bridge/Doctrine',
        'Symfony/Component/Cache',
        'Symfony/Component/Dotenv',
        'Symfony/Component/Lock',
        'Symfony/Component/Messenger',
        'Symfony/Component/Messenger/Bridge/Amqp',
        'Symfony/Component/Messenger/Bridge/Doctrine',
        'Symfony/Component/PropertyAccess',
        'Symfony/Component/Serializer',
        'Symfony/Component/Uid',
        'Symfony/Component/Yaml',
    ];
    $manifest = null === $project ? '' : file_get_contents("$project/composer.json");
    if (str_contains($manifest, '"symfony/mailer"')) {
        array_push($packages, 'Symfony/Component/Mailer', 'Symfony/Bundle/TwigBundle');
    }
    foreach ($packages as $package) {
        require_once "$package/autoload.php";
    }
};
