import { edited, php } from './rules.js';

export const entity = (name: string, members: string): Record<string, string> => ({
  [`src/Entity/${name}.php`]: `<?php
namespace App\\Entity;

use Doctrine\\ORM\\Mapping as ORM;

#[ORM\\Entity]
class ${name}
{
    #[ORM\\Id, ORM\\GeneratedValue(strategy: 'IDENTITY'), ORM\\Column]
    public ?int $id = null;

    ${members}
}
`,
});

/** A parent, its child, a repository, and a table with a time from the database. They go beside the shop's files. */
export const accountFiles: Record<string, string> = {
  'queries/latest.sql': 'SELECT * FROM history ORDER BY created_at DESC; SELECT * FROM visits ORDER BY at DESC',
  ...entity(
    'Account',
    '#[ORM\\Column] public int $balance = 0; public function add(int $amount): void { $this->balance += $amount; }',
  ),
  ...entity('Entry', 'public function __construct(#[ORM\\ManyToOne] public Account $account) {}'),
  'src/Service/Accounts.php':
    php(`class Accounts extends \\Doctrine\\Bundle\\DoctrineBundle\\Repository\\ServiceEntityRepository
{
    public function __construct(\\Doctrine\\Persistence\\ManagerRegistry $registry)
    {
        parent::__construct($registry, \\App\\Entity\\Account::class);
    }

    public function save(\\App\\Entity\\Account $account): void
    {
        $this->getEntityManager()->persist($account);
        $this->getEntityManager()->flush();
    }
}`),
  'schema.sql': 'CREATE TABLE history (state text, created_at TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6));',
};

export const onMariadb = edited(
  '.env',
  'postgresql://shop:shop@127.0.0.1:5432/shop?serverVersion=15',
  'mysql://shop:shop@127.0.0.1:3306/shop?serverVersion=10.11.2-MariaDB',
);
