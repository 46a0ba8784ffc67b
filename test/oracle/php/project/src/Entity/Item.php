<?php

declare(strict_types=1);

namespace App\Entity;

use App\Message\Placed;
use App\Repository\ItemRepository;
use Doctrine\ORM\Mapping as ORM;

#[ORM\Entity(repositoryClass: ItemRepository::class)]
class Item
{
    #[ORM\Id]
    #[ORM\GeneratedValue(strategy: 'IDENTITY')]
    #[ORM\Column]
    private ?int $id = null;

    /** @var list<Placed> */
    private array $events = [];

    public function __construct(#[ORM\Column] private string $label)
    {
    }

    public function getId(): ?int
    {
        return $this->id;
    }

    public function getLabel(): string
    {
        return $this->label;
    }

    public function rename(string $label): void
    {
        $this->label = $label;
    }

    public function place(): void
    {
        $this->events[] = new Placed($this->label.' first', $this->label);
        $this->events[] = new Placed($this->label.' second', $this->label);
    }

    /** @return list<Placed> */
    public function releaseEvents(): array
    {
        $events = $this->events;
        $this->events = [];

        return $events;
    }
}
