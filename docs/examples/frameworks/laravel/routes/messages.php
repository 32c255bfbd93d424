<?php

use App\Http\Controllers\MessageController;
use Illuminate\Support\Facades\Route;

Route::post('orders', [MessageController::class, 'orders']);
Route::post('jobs', [MessageController::class, 'jobs']);
Route::get('health', [MessageController::class, 'health']);
