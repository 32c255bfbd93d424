<?php

namespace App\Controller;

use App\{DatabaseCheck, Delivery};
use Symfony\Component\DependencyInjection\Attribute\Autowire;
use Symfony\Component\HttpFoundation\{Request, Response};
use Symfony\Component\HttpKernel\Attribute\AsController;
use Symfony\Component\HttpKernel\Exception\HttpException;
use Symfony\Component\Routing\Attribute\Route;

#[AsController]
class MessageController
{
    public function __construct(#[Autowire(env: 'MESSAGE_TOKEN')] private string $token) {}

    #[Route('/messages/orders', methods: 'POST')]
    public function orders(Request $request, Delivery $delivery): Response
    {
        $this->checkToken($request);

        return $delivery->handle($request, transport: 'async'); // your transport's name
    }

    #[Route('/messages/health', methods: 'GET')]
    public function health(Request $request, DatabaseCheck $database): Response
    {
        $this->checkToken($request);

        return new Response(status: $database->isUp() ? 204 : 503, headers: ['Cache-Control' => 'no-store']);
    }

    private function checkToken(Request $request): void
    {
        $token = $request->headers->get('Message-Token');
        if (!$token || !hash_equals($this->token, $token)) {
            throw new HttpException(401);
        }
    }
}
