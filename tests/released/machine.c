/* What a program that preloads this library finds of the machine: a clock that goes CLOCK_BEHIND seconds after the real
   one; a kernel without keyrings (keyctl(2)), which would remember one copy of a home in the next; and a fixed host name,
   because backups are named after it. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <semaphore.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/utsname.h>
#include <time.h>

static long forward(long number, long a, long b, long c, long d, long e, long f) {
    static long (*real)(long, ...);
    if (!real) real = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    return real(number, a, b, c, d, e, f);
}

long syscall(long number, ...) {
    if (number == SYS_keyctl || number == SYS_add_key || number == SYS_request_key) {
        errno = ENOSYS;
        return -1;
    }
    va_list rest;
    va_start(rest, number);
    long at[6];
    for (int n = 0; n < 6; n++) at[n] = va_arg(rest, long);
    va_end(rest);
    return forward(number, at[0], at[1], at[2], at[3], at[4], at[5]);
}

int uname(struct utsname *names) {
    int failed = (int)forward(SYS_uname, (long)names, 0, 0, 0, 0, 0);
    if (!failed) strcpy(names->nodename, "laptop");
    return failed;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int failed = (int)forward(SYS_clock_gettime, clock, (long)now, 0, 0, 0, 0);
    const char *behind = getenv("CLOCK_BEHIND");
    if (!failed && behind && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec -= atol(behind);
    return failed;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
    (void)zone;
    struct timespec exact;
    clock_gettime(CLOCK_REALTIME, &exact);
    now->tv_sec = exact.tv_sec;
    now->tv_usec = exact.tv_nsec / 1000;
    return 0;
}

time_t time(time_t *into) {
    struct timespec exact;
    clock_gettime(CLOCK_REALTIME, &exact);
    if (into) *into = exact.tv_sec;
    return exact.tv_sec;
}

/* A Python that was built for an old glibc waits for a lock until a time on that clock, which the kernel compares with its own. */
int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict until) {
    const char *behind = getenv("CLOCK_BEHIND");
    struct timespec real = {until->tv_sec + (behind ? atol(behind) : 0), until->tv_nsec};
    return sem_clockwait(semaphore, CLOCK_REALTIME, &real);
}
