<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\Persistence\ObjectManager;
use Symfony\Component\EventDispatcher\Debug\WrappedListener;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;

/** @internal tells from the call stack which of the application's methods a bundle calls right after its flush */
final class BundleHooks
{
    /** Any other caller may act between the flush and the hook, and expect the flush to have committed. */
    private const KNOWN_CALLERS = '/^(?:Doctrine|Symfony\\\\Bridge|ApiPlatform|EasyCorp|Sonata|Container\w+)\\\\/';

    private const EASY_ADMIN = 'EasyCorp\Bundle\EasyAdminBundle\Controller\AbstractCrudController';

    private const EASY_ADMIN_EVENTS = [
        'persistEntity' => 'EasyCorp\Bundle\EasyAdminBundle\Event\AfterEntityPersistedEvent',
        'updateEntity' => 'EasyCorp\Bundle\EasyAdminBundle\Event\AfterEntityUpdatedEvent',
        'deleteEntity' => 'EasyCorp\Bundle\EasyAdminBundle\Event\AfterEntityDeletedEvent',
    ];

    private const SONATA = 'Sonata\AdminBundle\Admin\AbstractAdmin';
    private const SONATA_METHODS = ['create' => 'postPersist', 'update' => 'postUpdate', 'delete' => 'postRemove'];

    public function __construct(private ?EventDispatcherInterface $dispatcher = null) {}

    /** @return list<array{object|string, string}> the methods that follow the running flush, in their order */
    public function listNext(): array
    {
        $frames = debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS | \DEBUG_BACKTRACE_PROVIDE_OBJECT, 30);
        foreach ($frames as $index => $frame) {
            [$class, $method] = [$frame['class'] ?? '', $frame['function']];
            if (!self::isKnown($class)) {
                return [];
            }
            if (self::SONATA === $class && isset(self::SONATA_METHODS[$method])) {
                return [[$frame['object'], self::SONATA_METHODS[$method]]];
            }
            if (self::EASY_ADMIN === ($frames[$index + 1]['class'] ?? '') && isset(self::EASY_ADMIN_EVENTS[$method])) {
                return $this->listListeners(self::EASY_ADMIN_EVENTS[$method]);
            }
            if ('onKernelView' === $method && str_ends_with($class, '\WriteListener')) {
                $listeners = $this->listListeners('kernel.view');
                $position = array_search([$frame['object'], $method], $listeners, true);

                return false === $position ? [] : \array_slice($listeners, $position + 1);
            }
        }

        return [];
    }

    private static function isKnown(string $class): bool
    {
        return str_starts_with($class, __NAMESPACE__) ||
            1 === preg_match(self::KNOWN_CALLERS, $class) ||
            is_a($class, ObjectManager::class, true);
    }

    /** @return list<array{object|string, string}> */
    private function listListeners(string $event): array
    {
        $methods = [];
        foreach ($this->dispatcher?->getListeners($event) ?? [] as $listener) {
            $listener = $listener instanceof WrappedListener ? $listener->getWrappedListener() : $listener;
            $methods[] = \is_array($listener) ? $listener : [$listener, '__invoke'];
        }

        return $methods;
    }
}
