<?php

namespace App;

use Symfony\Component\Messenger\Exception\UnrecoverableMessageHandlingException;

// The ID is committed, but a later step has failed. A retry would skip that step, so an operator must see it.
class FailedAfterCommit extends UnrecoverableMessageHandlingException {}
