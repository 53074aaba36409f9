// Preloaded into a process, it stops CLOCK_MONOTONIC while the file "asleep" exists, as a machine's sleep does.
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static struct timespec last;

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE) {
        if (access("asleep", F_OK) == 0) {
            *time = last;
        } else {
            last = *time;
        }
    }

    return result;
}
