<?php

declare(strict_types=1);

namespace App\MessageHandler;

use App\Entity\Item;
use App\Message\AddItem;
use App\Repository\ItemRepository;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;

#[AsMessageHandler]
final class AddItemHandler
{
    public function __construct(private ItemRepository $items)
    {
    }

    public function __invoke(AddItem $command): void
    {
        $this->items->save(new Item($command->label));
    }
}
