<?php

namespace App;

use RuntimeException;

// Rolls the work back, and asks for a retry that counts no attempt. A job calls release() instead.
class Busy extends RuntimeException {}
