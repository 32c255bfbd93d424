package org.springframework.cglib.core;

import org.springframework.asm.Opcodes;

/** Replaces a class of Debian's Spring package, which asks for a newer ASM than it contains. Other builds do not need this. */
final class AsmApi {
    static int value() {
        return Opcodes.ASM6;
    }
}
