<?php

use Illuminate\{Contracts, Foundation};
use Illuminate\Support\Facades\Route;

// Debian's packages take the place of Composer.
require 'Illuminate/autoload.php';
spl_autoload_register(function (string $class): void {
    if (str_starts_with($class, 'App\\')) {
        require __DIR__ . '/../' . lcfirst(strtr($class, '\\', '/')) . '.php';
    }
});

$app = new Foundation\Application(dirname(__DIR__));
$app->singleton(Contracts\Http\Kernel::class, Foundation\Http\Kernel::class);
$app->singleton(Contracts\Debug\ExceptionHandler::class, Foundation\Exceptions\Handler::class);
$app->booted(function (): void {
    Route::prefix('messages')->group(base_path('routes/messages.php'));
});

return $app;
