// Adds Symfony's Mailer and Twig to the shop, and a service that sends a mail after its flush.
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { editFile } from '../../../files.js';

const RECEIPTS = String.raw`<?php

namespace Acme\Shop;

use Acme\Shop\Entity\Purchase;
use Doctrine\ORM\EntityManagerInterface;
use Symfony\Bridge\Twig\Mime\TemplatedEmail;
use Symfony\Component\DependencyInjection\Attribute\Autoconfigure;
use Symfony\Component\Mailer\MailerInterface;

#[Autoconfigure(public: true)]
final class Receipts
{
    public function __construct(private EntityManagerInterface $entityManager, private MailerInterface $mailer)
    {
    }

    public function buy(int $id, TemplatedEmail $mail): void
    {
        $this->entityManager->persist(new Purchase($id));
        $this->entityManager->flush();
        $this->mailer->send($mail);
    }
}
`;

/** Logs each mail that leaves, without its random parts, and the purchases that another connection sees then. */
const LETTERBOX = String.raw`<?php

namespace Acme\Shop;

use Doctrine\DBAL\Configuration;
use Doctrine\DBAL\Connection;
use Doctrine\DBAL\DriverManager;
use Doctrine\DBAL\Schema\DefaultSchemaManagerFactory;
use Symfony\Component\EventDispatcher\Attribute\AsEventListener;

#[AsEventListener(event: 'Symfony\Component\Mailer\Event\MessageEvent', priority: -1000)]
final class Letterbox
{
    public function __construct(private Connection $connection)
    {
    }

    public function __invoke(object $event): void
    {
        if ($event->isQueued()) {
            return;
        }
        $text = preg_replace(['/^(?:Date|Message-ID):.*/m', '/(?<=boundary=)\S+|^--\S+/m'], '', $event->getMessage()->toString());
        $configuration = (new Configuration())->setSchemaManagerFactory(new DefaultSchemaManagerFactory());
        $seen = DriverManager::getConnection($this->connection->getParams(), $configuration)->fetchFirstColumn('SELECT id FROM purchase');
        file_put_contents(getenv('WORK_DIR').'/letters.jsonl', json_encode(['text' => $text, 'seen' => $seen])."\n", \FILE_APPEND);
    }
}
`;

/** The routing is that of Messenger's recipe, and the transport has the recipe's default options. */
const CONFIGURATION = String.raw`framework:
    mailer: { dsn: 'null://null' }
    messenger:
        transports:
            mails: '%env(MAILS_DSN)%'
        routing:
            Symfony\Component\Mailer\Messenger\SendEmailMessage: mails
twig:
    default_path: '%kernel.project_dir%/templates'
`;

export function addMailer(root: string, dsn: string): void {
  const files = {
    'src/Receipts.php': RECEIPTS,
    'src/Letterbox.php': LETTERBOX,
    'config/packages/mailer.yaml': `${CONFIGURATION}parameters:\n    env(MAILS_DSN): '${dsn.replaceAll('%', '%%')}'\n`,
    'templates/receipt.html.twig': '<p>{{ customer.login }}, {{ friends.first.login }}: {{ token.value }}</p>',
  };
  mkdirSync(path.join(root, 'templates'));
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(root, file), text);
  editFile(root, 'composer.json', (text) =>
    text.replace('"symfony/uid"', '"symfony/mailer": "*", "symfony/twig-bundle": "*", $&'),
  );
  editFile(root, 'config/bundles.php', (text) =>
    text.replace('];', String.raw`Symfony\Bundle\TwigBundle\TwigBundle::class => ['all' => true]];`),
  );
}
