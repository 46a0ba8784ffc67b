import { php } from './rules.js';

/** Returns an entity of the shop with an id, and with further members. */
export function entity(name: string, members = ''): Record<string, string> {
  return {
    [`src/Entity/${name}.php`]: String.raw`<?php
namespace App\Entity;

use Doctrine\ORM\Mapping as ORM;

#[ORM\Entity]
class ${name}
{
    #[ORM\Id, ORM\GeneratedValue, ORM\Column]
    public ?int $id = null;

    #[ORM\Column]
    public string $label = '';
    ${members}
}
`,
  };
}

/** Returns a listener that does something with its `$crates` after each flush. */
export function packer(collects: string, afterFlush: string): Record<string, string> {
  return {
    'src/Service/Packer.php': php(String.raw`use App\Entity\Crate;

class Packer
{
    private array $crates = [];

    private bool $isDue = false;

    public function __construct(private EntityManagerInterface $em)
    {
    }

    ${collects}

    public function postFlush(): void
    {
        ${afterFlush}
    }
}`),
  };
}
