package orders;

import io.github.oncelog.Oncelog;

/** Has the same configuration as its superclass, but must not get the cached context that is connected to the other broker. */
@Oncelog(flags = {"--topic", "orders"})
class OtherFlagsTest extends SpringTest {}
