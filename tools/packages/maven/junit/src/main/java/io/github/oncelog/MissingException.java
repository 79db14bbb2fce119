package io.github.oncelog;

import java.io.IOException;

/** Says what a test has waited for in vain, and why it was missing. */
public final class MissingException extends IOException {
    private static final long serialVersionUID = 1;

    MissingException(String missing) {
        super(missing);
    }
}
