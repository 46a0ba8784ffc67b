<?php

declare(strict_types=1);

// Runs the cases of a JSON file in a project, and prints their outcomes as JSON: php main.php <project> <cases>
// Without a file it runs the requests of pair.ts.

use App\Kernel;
use Oracle\Runner;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Reference;
use Symfony\Component\Mailer\MailerInterface;
use Symfony\Contracts\HttpClient\HttpClientInterface;

require $argv[1].'/vendor/autoload.php';
if (!interface_exists(HttpClientInterface::class)) {
    require __DIR__.'/HttpClientInterface.php';
}
require __DIR__.'/Recorder.php';
require __DIR__.'/Runner.php';
require __DIR__.'/Client.php';
require __DIR__.'/Plugin.php';
class_alias(Oracle\Plugin::class, Oracle\Plugin::TYPE);
// A project that queues mails has the real Mailer.
$isMailerReal = is_file($argv[1].'/config/packages/mailer.yaml');
$clients = array_diff(Oracle\Client::TYPES, $isMailerReal ? [MailerInterface::class] : []);
foreach ($clients as $type) {
    class_alias(Oracle\Client::class, $type);
}

final class OracleKernel extends Kernel
{
    public function getProjectDir(): string
    {
        return $GLOBALS['argv'][1];
    }

    protected function build(ContainerBuilder $container): void
    {
        $container->register(Oracle\Recorder::class)->setAutowired(true)->addTag('messenger.transport_factory');
        $container->register(HttpClientInterface::class, HttpClientInterface::class)->setFactory([new Reference(Oracle\Recorder::class), 'httpClient']);
        foreach ($GLOBALS['clients'] as $type) {
            $container->register($type, Oracle\Client::class)->setAutowired(true);
        }
        $container->register(Oracle\Plugin::TYPE, Oracle\Plugin::class)->setAutowired(true);
        $container->register(Runner::class)->setAutowired(true)->setPublic(true);
        $container->register('logger', Psr\Log\NullLogger::class);
        $container->setAlias(Psr\Log\LoggerInterface::class, 'logger');
    }
}

$kernel = new OracleKernel('prod', false);
$kernel->boot();
$runner = $kernel->getContainer()->get(Runner::class);
if (!isset($argv[2])) {
    $runner->serve($kernel);
    exit;
}
$cases = json_decode(file_get_contents($argv[2]), true, 512, JSON_THROW_ON_ERROR);
echo json_encode(array_map(static fn (array $case): array => $runner->run($kernel, $case), $cases), JSON_THROW_ON_ERROR);
