<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

use Outboxify\Bundle\DependencyInjection\ApplicationServicesPass;
use Symfony\Component\DependencyInjection\Compiler\PassConfig;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\HttpKernel\Bundle\Bundle;

final class OutboxifyBundle extends Bundle
{
    public function build(ContainerBuilder $container): void
    {
        // After Messenger's pass, which defines the services of each bus.
        $container->addCompilerPass(new ApplicationServicesPass(), PassConfig::TYPE_BEFORE_OPTIMIZATION, -64);
    }

    public function boot(): void
    {
        // The application may call a static method before it uses any service.
        if ($this->container->has(Settings::class)) {
            $this->container->get(Settings::class);
        }
    }

    public function getPath(): string
    {
        return \dirname(__DIR__);
    }
}
