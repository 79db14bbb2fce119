package io.github.oncelog;

import java.io.IOException;

/** Thrown when a wait times out. The message describes the unmet condition and its cause. */
public final class MissingException extends IOException {
    private static final long serialVersionUID = 1;

    MissingException(String missing) {
        super(missing);
    }
}
