package orders;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/** Finds ports for the tests that need a fixed one. */
final class Ports {
    private Ports() {}

    /** Returns the first of three free ports. They are below the ranges from which oncelog and the system choose ports. */
    static int free() {
        return ThreadLocalRandom.current().ints(100, 6_000, 9_000)
                .filter(first -> IntStream.range(first, first + 3).allMatch(Ports::isFree))
                .findFirst()
                .orElseThrow();
    }

    static boolean isFree(int port) {
        try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
            return socket.isBound();
        } catch (BindException taken) {
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
