<?php

namespace App;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Driver\Exception as DriverException;
use PDO;
use Psr\Log\LoggerInterface;

class DatabaseCheck
{
    public function __construct(private Connection $db, private LoggerInterface $logger) {}

    // Opens a connection of its own, with a short timeout.
    public function isUp(): bool
    {
        $params = $this->db->getParams();
        $params = array_replace_recursive($params['primary'] ?? $params, [
            'driverOptions' => [PDO::ATTR_TIMEOUT => 2],
            'persistent' => false,
            'charset' => null, // setting it would be a query, which has no timeout
        ]);

        try {
            $this->db->getDriver()->connect($params); // PHP closes the unused connection at once
            return true;
        } catch (DriverException $error) {
            $this->logger->error("database is down: {$error->getMessage()}");
            return false;
        }
    }
}
