package adapter;

/** The test needs what only a server in its JVM has. Unlike an exception, tests do not retry it. */
class Missing extends Error {
    Missing(String why) {
        super(why);
        if (Worker.current.missing == null) {
            Worker.current.missing = why;
        }
    }

    static Missing internals(String what) {
        return new Missing("needs internals: " + what);
    }
}
