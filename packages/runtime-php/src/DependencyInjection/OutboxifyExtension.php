<?php

declare(strict_types=1);

namespace Outboxify\Bundle\DependencyInjection;

use Outboxify\Bundle\Routing\Route;
use Outboxify\Bundle\Settings;
use Outboxify\Bundle\Storage\PayloadCipher;
use Symfony\Component\Config\FileLocator;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Extension\Extension;
use Symfony\Component\DependencyInjection\Loader\PhpFileLoader;

final class OutboxifyExtension extends Extension
{
    public function load(array $configs, ContainerBuilder $container): void
    {
        // Kernels may share their list of bundles, and only some of them have Doctrine and Messenger.
        if ([] === array_filter($configs)) {
            return;
        }
        $config = $this->withClassNames($this->processConfiguration(new Configuration(), $configs));
        $container->register(Settings::class, Settings::class)->addArgument($config)->setPublic(true);
        $container->registerForAutoconfiguration(Route::class)->addTag('outbox.route');
        $container->registerForAutoconfiguration(PayloadCipher::class)->addTag('outbox.cipher');
        (new PhpFileLoader($container, new FileLocator(\dirname(__DIR__, 2) . '/config')))->load('services.php');
    }

    /**
     * @param array<string, mixed> $config
     *
     * @return array<string, mixed>
     */
    private function withClassNames(array $config): array
    {
        $namespace = preg_replace('/[^\\\\]+$/', '', $config['stamp_class']);
        $config['client_call_class'] ??= "{$namespace}ClientCall";
        $config['before_commit_class'] ??= "{$namespace}BeforeCommit";
        // An envelope looks its stamps up by the exact name.
        foreach (['stamp_class', 'client_call_class', 'before_commit_class'] as $name) {
            $config[$name] = ltrim($config[$name], '\\');
        }

        return $config;
    }
}
