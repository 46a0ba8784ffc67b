<?php

declare(strict_types=1);

// Stands in for Composer's autoloader. Debian has Symfony and Doctrine but not the bundles between them; this folder has stand-ins.
return static function (string $project): void {
    (require __DIR__.'/libraries.php')($project);

    // Debian has no DoctrineBundle. This variable can name the real one's `src` folder.
    $bundle = getenv('OUTBOXIFY_TEST_DOCTRINE_BUNDLE');
    $folders = [
        'Doctrine\\Bundle\\DoctrineBundle\\' => $bundle ?: __DIR__.'/DoctrineBundle',
        'PhpAmqpLib\\' => dirname((string) stream_resolve_include_path('PhpAmqpLib/autoload.php')),
        'Doctrine\\Bundle\\MigrationsBundle\\' => __DIR__.'/MigrationsBundle',
        'Doctrine\\Migrations\\' => __DIR__.'/../../services/migrations/doctrine',
        'Symfony\\Component\\Messenger\\' => __DIR__.'/Messenger',
        'Outboxify\\Test\\' => __DIR__,
    ];
    // A test that runs Composer gets the bundle from there.
    if (!is_dir("$project/vendor/composer")) {
        $folders['Outboxify\\Bundle\\'] = "$project/outboxify-bundle/src";
    }
    $manifest = json_decode(file_get_contents("$project/composer.json"), true, 512, JSON_THROW_ON_ERROR);
    foreach ($manifest['autoload']['psr-4'] as $prefix => $folder) {
        $folders[$prefix] = "$project/$folder";
    }
    spl_autoload_register(static function (string $class) use ($folders): void {
        foreach ($folders as $prefix => $folder) {
            $file = $folder.'/'.strtr(substr($class, strlen($prefix)), '\\', '/').'.php';
            if (str_starts_with($class, $prefix) && is_file($file)) {
                require $file;

                return;
            }
        }
    });
};
