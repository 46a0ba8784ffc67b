<?php

declare(strict_types=1);

namespace Composer;

/** Symfony asks Composer whether a package is only for development. Here none is. */
final class InstalledVersions
{
    public static function isInstalled(string $package, bool $includesDevelopment = true): bool
    {
        return false;
    }

    public static function getRootPackage(): array
    {
        return ['name' => '__root__'];
    }
}
