<?php

declare(strict_types=1);

namespace Outboxify\Bundle\DependencyInjection;

use Symfony\Component\Config\Definition\Builder\NodeBuilder;
use Symfony\Component\Config\Definition\Builder\TreeBuilder;
use Symfony\Component\Config\Definition\ConfigurationInterface;
use Symfony\Component\Messenger\Stamp\StampInterface;

final class Configuration implements ConfigurationInterface
{
    public function getConfigTreeBuilder(): TreeBuilder
    {
        $tree = new TreeBuilder('outboxify');
        $options = $tree->getRootNode()->children();
        $this->addClasses($options);
        $this->addEventIds($options);
        $this->addTables($options);
        $this->addRecovery($options);

        return $tree;
    }

    private function addClasses(NodeBuilder $options): void
    {
        $options
            ->scalarNode('stamp_class')
            ->info('Your stamp with the event id. If it is sendable, queued messages name it, so do not rename it.')
            ->example('App\Outbox\EventIdStamp')
            ->isRequired()
            ->validate()
            ->ifTrue(
                static fn(mixed $class): bool => !is_a($class, StampInterface::class, true) ||
                    !method_exists($class, 'getEventId'),
            )
            ->thenInvalid('%s is not a stamp with the method getEventId(). Name your EventIdStamp.');
        $others = [
            'client_call_class' =>
                'Your class for a publish without Messenger. By default, ClientCall beside the stamp.',
            'before_commit_class' => 'Your attribute for flush listeners. By default, BeforeCommit beside the stamp.',
        ];
        foreach ($others as $name => $help) {
            $options
                ->scalarNode($name)
                ->info($help)
                ->defaultNull()
                ->validate()
                ->ifTrue(static fn(mixed $class): bool => null !== $class && !class_exists((string) $class))
                ->thenInvalid('The class %s does not exist. Give its full name.');
        }
    }

    private function addEventIds(NodeBuilder $options): void
    {
        $options
            ->scalarNode('event_id_property')
            ->info('The property or getter in which a message keeps its own id. Null if messages have none.')
            ->defaultValue('eventId')
            ->validate()
            ->ifTrue(static fn(mixed $name): bool => null !== $name && !\is_string($name))
            ->thenInvalid('%s is not the name of a property. Use null for none.');
        $options
            ->arrayNode('skipped_transports')
            ->info('Transports on which only stored messages get an event id.')
            ->scalarPrototype();
    }

    private function addTables(NodeBuilder $options): void
    {
        $names = [
            'outbox_table' => [null, 'The outbox, as "table" or "schema.table". Null turns its services off.'],
            'inbox_table' => [null, 'The inbox, as "table" or "schema.table". Null turns its services off.'],
            'outbox_type_column' => ['message_type', 'The column with the class of a message.'],
            'outbox_aggregate_type_column' => [
                'aggregate_type',
                'The column with the kind of entity that it is about.',
            ],
            'outbox_aggregate_id_column' => ['aggregate_id', 'The column with the id of that entity.'],
        ];
        // These become part of statements.
        $isName = static fn(mixed $name): bool => \is_string($name) &&
            1 === preg_match('/^[\w$]+(\.[\w$]+)?$/D', $name);
        foreach ($names as $option => [$default, $help]) {
            $options
                ->scalarNode($option)
                ->info($help)
                ->defaultValue($default)
                ->validate()
                ->ifTrue(static fn(mixed $name): bool => $default !== $name && !$isName($name))
                ->thenInvalid('%s is not a plain name. Use letters, digits and "_".');
        }
        $options
            ->enumNode('outbox_partitions')
            ->info('What creates and drops the partitions of the outbox. Null if it has none.')
            ->values([null, 'procedure', 'pg_partman'])
            ->defaultNull();
    }

    private function addRecovery(NodeBuilder $options): void
    {
        $options
            ->enumNode('mode')
            ->info(
                '"recover" sends only messages whose own send was never confirmed. "relay" is needed for outbox-only.' .
                    "\n" .
                    'Null is for a relay from before recovery: only app:outbox:dispatch sends, and it sends every row.',
            )
            ->values(['recover', 'relay', null])
            ->defaultValue('recover');
        $options
            ->variableNode('repeat')
            ->info('The message classes that the relay sends a second time, to try their inboxes. Null repeats all.')
            ->defaultValue([])
            ->validate()
            ->ifTrue(
                static fn(mixed $list): bool => null !== $list && array_filter((array) $list, 'is_string') !== $list,
            )
            ->thenInvalid('%s is not a list of class names.');
        $options
            ->booleanNode('needs_cut_over')
            ->info('True if the outbox has rows from before recovery. The relay then needs the time of the cut-over.')
            ->defaultFalse();
        $options
            ->integerNode('keep_sent_days')
            ->info('Recovery deletes a sent row after this many days.')
            ->min(0)
            ->defaultValue(14);
        $options
            ->integerNode('keep_inbox_days')
            ->info('Recovery deletes an inbox record after this many days, and a later copy runs again. 0 keeps all.')
            ->treatNullLike(0)
            ->min(0)
            ->defaultValue(0);
        $options
            ->scalarNode('leader_lock')
            ->info('The lock with which relays elect a leader. Each application on one lock store needs its own.')
            ->cannotBeEmpty()
            ->defaultValue('outbox-relay');
    }
}
