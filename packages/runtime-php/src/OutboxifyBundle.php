<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

use Outboxify\Bundle\DependencyInjection\ApplicationServicesPass;
use Symfony\Component\DependencyInjection\Compiler\PassConfig;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\HttpKernel\Bundle\Bundle;
use Symfony\Component\HttpKernel\KernelInterface;

final class OutboxifyBundle extends Bundle
{
    /** A container without this parameter was compiled before the bundle was added. */
    private const MARKER = 'outboxify.compiled';

    public function build(ContainerBuilder $container): void
    {
        // On Symfony 5.4, `debug:config` and `config:dump-reference` build each bundle again, on a compiled container.
        if ($container->isCompiled()) {
            return;
        }
        $container->setParameter(self::MARKER, true);
        // After Messenger's pass, which defines the services of each bus.
        $container->addCompilerPass(new ApplicationServicesPass(), PassConfig::TYPE_BEFORE_OPTIMIZATION, -64);
    }

    public function boot(): void
    {
        if (!$this->container->hasParameter(self::MARKER)) {
            $this->replaceContainer($this->container->get('kernel'));
        }
        // The application may call a static method before it uses any service.
        if ($this->container->has(Settings::class)) {
            $this->container->get(Settings::class);
        }
    }

    public function getPath(): string
    {
        return \dirname(__DIR__);
    }

    /** Even `cache:clear` fails with an older container, which builds the old runtime for each command. */
    private function replaceContainer(KernelInterface $kernel): void
    {
        $class = $this->container->getParameter('kernel.container_class');
        $folder = $this->container->getParameter('kernel.build_dir');
        if (!is_writable($folder) || !@unlink("$folder/$class.php")) {
            return;
        }
        // reboot() does nothing to the container of a kernel that is still booting.
        (fn() => $this->initializeContainer())->call($kernel);
        foreach ($kernel->getBundles() as $bundle) {
            $bundle->setContainer($kernel->getContainer());
        }
        // `cache:clear` would take a new container for a sign that routes and templates are fresh too.
        touch((new \ReflectionObject($kernel->getContainer()))->getFileName(), $_SERVER['REQUEST_TIME'] - 1);
    }
}
