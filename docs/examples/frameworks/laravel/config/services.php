<?php

return [
    'message_token' => env('MESSAGE_TOKEN'),
];
