// Preloaded into a store, this pauses single threads at random while the others run, as a scheduler may.
// KV_TEST_PAUSE_FILE names the memory that it shares with ThreadPauses.cs. It needs glibc 2.34 and 64 bits.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

// In the order of PausePlace.cs.
enum place { WRITE, GET, SNAPSHOT, ITERATOR, CLOCK, SEND, PLACES };

static struct {
    _Atomic uint64_t next_seed, enabled_places, pauses[PLACES];
} *shared;

static __thread uint64_t random_state, runs_until_us;

static void *real_dlsym(void *library, const char *name) {
    void *(*real)(void *, const char *) = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    return real(library, name);
}

// Declares `real`, the function of libc that this library hides.
#define FIND_REAL(name) \
    static __typeof__(name) *_Atomic real; \
    if (!real) real = real_dlsym(RTLD_NEXT, #name)

// SplitMix64, with one sequence for each thread.
static uint64_t draw(uint64_t limit) {
    if (!random_state) random_state = shared->next_seed++;
    uint64_t bits = random_state += 0x9e3779b97f4a7c15;
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
    bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
    return (bits ^ bits >> 31) % limit;
}

static void maybe_pause(enum place place) {
    if (!shared || !(shared->enabled_places >> place & 1) || draw(place == CLOCK ? 64 : 8)) return;

    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    uint64_t now_us = now.tv_sec * 1000000 + now.tv_nsec / 1000;
    if (now_us < runs_until_us) return;

    // Most pauses let a few requests pass, and some take several ticks. The thread then runs at least as long.
    uint64_t length_us = !draw(300) ? 200000 + draw(400000) : draw(draw(3) ? 4000 : 40000);
    runs_until_us = now_us + 2 * length_us;
    shared->pauses[place]++;
    int callers_error = errno;
    struct timespec left = {0, length_us * 1000};
    while (nanosleep(&left, &left) && errno == EINTR) {}
    errno = callers_error;
}

// The runtime links these three.
ssize_t send(int socket, const void *bytes, size_t length, int flags) {
    FIND_REAL(send);
    ssize_t result = real(socket, bytes, length, flags);
    maybe_pause(SEND);
    return result;
}

ssize_t sendmsg(int socket, const struct msghdr *message, int flags) {
    FIND_REAL(sendmsg);
    ssize_t result = real(socket, message, flags);
    maybe_pause(SEND);
    return result;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    FIND_REAL(clock_gettime);
    int result = real(clock, time);
    if (clock == CLOCK_REALTIME) maybe_pause(CLOCK);
    return result;
}

// The store looks these up by name. Each takes at most six integers or pointers, which are passed in registers.
#define IMPORTS(each) \
    each(rocksdb_write, WRITE) \
    each(rocksdb_get_pinned_cf, GET) \
    each(rocksdb_create_snapshot, SNAPSHOT) \
    each(rocksdb_create_iterator_cf, ITERATOR) \
    each(rocksdb_iter_seek, ITERATOR) \
    each(rocksdb_iter_seek_for_prev, ITERATOR) \
    each(clock_gettime, CLOCK)

#define WRAP(name, place) \
    static long (*_Atomic real_##name)(long, long, long, long, long, long); \
    static long paused_##name(long a, long b, long c, long d, long e, long f) { \
        maybe_pause(place); \
        long result = real_##name(a, b, c, d, e, f); \
        maybe_pause(place); \
        return result; \
    }
IMPORTS(WRAP)

void *dlsym(void *library, const char *symbol) {
    void *found = real_dlsym(library, symbol);
#define REPLACE(name, place) \
    if (found && !strcmp(symbol, #name)) { \
        real_##name = found; \
        return paused_##name; \
    }
    IMPORTS(REPLACE)
    return found;
}

__attribute__((constructor)) static void map_shared_file(void) {
    const char *path = getenv("KV_TEST_PAUSE_FILE");
    if (!path) return;
    int file = open(path, O_RDWR);
    void *memory = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) abort();
    close(file);
    shared = memory;
}
