/* The report that a program prints when it crashes. Not for pure code.
 *
 * After a fatal signal, and so after a failed assertion, standard error gets the time, the version,
 * the signal, the thread's name and its stack. The process then ends by that signal, with a core
 * dump if the system takes one. docs/operators/troubleshooting.md shows how to resolve the stack.
 * A signal that already has a handler, such as a sanitizer's, keeps it. */
#ifndef BASE_CRASH_H
#define BASE_CRASH_H

/* Call it once, early in main(). `version` must live as long as the process. */
void crash_report_install(const char *version);

/* Every other thread calls these first and last. In between, fatal signals are unblocked and have a
 * stack of their own, so that a stack overflow is reported too. */
void *crash_thread_begin(void);
void crash_thread_end(void *stack);

#endif
