// The functions of glibc that Debian's libstdc++, libgcc and OpenSSL import, and that musl lacks. With them,
// eng/platforms.sh loads those libraries into a program for musl. Alpine has its own builds, and needs none of this.
#define _GNU_SOURCE
#include <elf.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Zero means "maybe several threads", and "no optional instructions".
char __libc_single_threaded;
uint32_t __cpu_model[8];
int __cpu_indicator_init(void) { return 0; }

// The self-test never gets here. If it does, it has to fail.
#define UNUSED(name) void name(void) { fputs(#name " is not available\n", stderr); abort(); }
UNUSED(arc4random)
UNUSED(getcontext)
UNUSED(makecontext)
UNUSED(setcontext)
UNUSED(__fdelt_chk)
UNUSED(__fprintf_chk)
UNUSED(__vfprintf_chk)
UNUSED(__strftime_l)
UNUSED(__syslog_chk)

// A thread's objects are not destroyed, which costs a short run nothing.
int __cxa_thread_atexit_impl(void) { return 0; }

// The fortified functions also take the size of their target.
static void *fitting(void *target, size_t needed, size_t size) {
    if (needed > size) {
        abort();
    }
    return target;
}

void *__memcpy_chk(void *target, const void *source, size_t count, size_t size) {
    return memcpy(fitting(target, count, size), source, count);
}

void *__memset_chk(void *target, int value, size_t count, size_t size) {
    return memset(fitting(target, count, size), value, count);
}

char *__strcat_chk(char *target, const char *source, size_t size) {
    return strcat(fitting(target, strlen(target) + strlen(source) + 1, size), source);
}

int __sprintf_chk(char *target, int level, size_t size, const char *format, ...) {
    va_list values;
    va_start(values, format);
    int length = vsnprintf(target, size > INT32_MAX ? INT32_MAX : size, format, values);
    va_end(values);
    return length;
}

// The unwinder asks for the frame table of the library that holds an address. It reads only this field of glibc's
// struct dl_find_object.
enum { FRAME_TABLE_FIELD = 4 };

int _dl_find_object(void *address, void **fields) {
    extern int dladdr(const void *, void *);
    void *info[4];
    if (!dladdr(address, info)) {
        return -1;
    }

    char *base = info[1];
    Elf64_Ehdr *header = (Elf64_Ehdr *)base;
    Elf64_Phdr *segments = (Elf64_Phdr *)(base + header->e_phoff);
    for (int i = 0; i < header->e_phnum; i++) {
        if (segments[i].p_type == PT_GNU_EH_FRAME) {
            fields[FRAME_TABLE_FIELD] = base + segments[i].p_vaddr;
            return 0;
        }
    }
    return -1;
}
