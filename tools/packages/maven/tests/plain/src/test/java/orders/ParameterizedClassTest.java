package orders;

import static orders.Clients.rejecting;
import static orders.Clients.stores;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that no rule lasts from one invocation of a class into the next. */
class ParameterizedClassTest {
    @Test
    void onlyTheWholeClassAndItsTestsHaveRules() {
        assertEquals(new Run(6, List.of()), Run.of(Invoked.class));
    }

    static void assertRefused(Broker kafka) {
        var refusal = assertThrows(IllegalStateException.class, () -> kafka.fault(rejecting("of-invocation")));
        assertTrue(refusal.getMessage().contains("call it in the test or in @BeforeEach"), refusal.getMessage());
    }

    @Oncelog
    @ParameterizedClass
    @ValueSource(strings = {"invoked-first", "invoked-second"})
    static class Invoked {
        @Parameter
        String topic;

        @BeforeAll
        static void forAll(@Oncelog Broker kafka) throws Exception {
            kafka.fault(rejecting("of-all-invocations"));
        }

        @BeforeParameterizedClassInvocation(injectArguments = false)
        @AfterParameterizedClassInvocation(injectArguments = false)
        static void between(@Oncelog Broker kafka) {
            assertRefused(kafka);
        }

        @BeforeEach
        void forOne(@Oncelog Broker kafka) throws Exception {
            kafka.fault(rejecting(topic));
        }

        @Test
        void hasBothRules(@Oncelog Broker kafka) throws Exception {
            assertFalse(stores(kafka, topic) || stores(kafka, "of-all-invocations"));
        }

        @Nested
        @ParameterizedClass
        @ValueSource(ints = {1, 2})
        class Inner {
            @Parameter
            int number;

            @BeforeParameterizedClassInvocation(injectArguments = false)
            static void between(@Oncelog Broker kafka) {
                assertRefused(kafka);
            }

            @Test
            void hasTheRuleOfItsSetup(@Oncelog Broker kafka) throws Exception {
                assertFalse(stores(kafka, topic));
            }
        }
    }
}
