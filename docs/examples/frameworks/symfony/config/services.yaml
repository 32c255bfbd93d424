services:
  _defaults: { autowire: true, autoconfigure: true }

  App\:
    resource: ../src/

  # In your application, DoctrineBundle defines these.
  App\Doctrine: ~
  Doctrine\Persistence\ManagerRegistry: '@App\Doctrine'
  Doctrine\DBAL\Connection:
    factory: [Doctrine\DBAL\DriverManager, getConnection]
    arguments: [{ driver: pdo_pgsql, dbname: '%env(PGDATABASE)%', user: '%env(PGUSER)%' }]
  messenger.middleware.doctrine_transaction:
    class: Symfony\Bridge\Doctrine\Messenger\DoctrineTransactionMiddleware
    arguments: ['@App\Doctrine']
